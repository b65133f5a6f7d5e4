package admin

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// versions is the output of `theseus version`.
type versions struct {
	Client  string          `json:"client"`
	Cluster string          `json:"cluster"` // the cluster version; "" if no member responded
	Members []memberVersion `json:"members"`
}

type memberVersion struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Image   string `json:"image"`
}

// VersionCommand returns `theseus version`.
func VersionCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("version", "Show the versions of the CLI, the cluster and each member", 0, 0, nil)
	c.Long = c.Short + ".\n\nIf no member responds, only the CLI's version is shown, and the exit code is 5.\ntheseus --version works offline."
	c.RunE = func(c *cobra.Command, _ []string) error {
		v := versions{Client: a.Version, Members: []memberVersion{}}
		err := a.With(c, func(api *client.Client) error { return v.ask(c, api) })
		return errors.Join(cli.ShowValue(a, c, v, func(w io.Writer, _ json.RawMessage) error { v.print(w); return nil }), err)
	}
	return c
}

func (v *versions) ask(c *cobra.Command, api *client.Client) error {
	var info model.Info
	if _, err := api.Read(c.Context(), "info", nil, &info); err != nil {
		return err
	}
	var peers []model.Peer
	if _, err := api.Read(c.Context(), "system/consensus/peers", nil, &peers); err != nil {
		return err
	}
	v.Cluster = info.ClusterVersion
	for _, p := range peers {
		v.Members = append(v.Members, memberVersion{cmp.Or(p.Name, p.ConsensusID), p.Version, p.Image})
	}
	slices.SortFunc(v.Members, func(a, b memberVersion) int { return natural.Compare(a.Name, b.Name) })
	return nil
}

func (v *versions) print(w io.Writer) {
	table.Row(w, "theseus", v.Client)
	table.Optional(w, "cluster", v.Cluster)
	if len(v.Members) == 0 {
		return
	}
	table.Row(w, "")
	table.Head(w, "MEMBER", "VERSION", "+IMAGE")
	for _, m := range v.Members {
		table.Row(w, m.Name, m.Version, table.Short(m.Image))
	}
}
