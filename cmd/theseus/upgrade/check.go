package upgrade

import (
	"encoding/json"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

func checkCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("check", "Run the preflight checks on every member, without changing anything", 0, 0, nil)
	c.Long = c.Short + `.

Every member checks its host. It then runs the new binary on a copy of its
records, replays the commands since the package was staged, and compares the result
with its own records. When nothing is staged there is no trial run. The findings of
all members are shown together, each with its remedy. A hard finding blocks the upgrade,
a soft one blocks it unless you accept it with --ignore NAME, and advice never does.

The flags are those of start. If the check passes, start accepts the same flags. The
exit code is 6 if a finding blocks the upgrade, and 3 if nothing is staged.`
	options, wait := run.StartFlags(c.Flags()), cli.MaxWait(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		o, err := options(c)
		if err != nil {
			return err
		}
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error { return check(a, c, api, o) })
		})
	}
	return c
}

func check(a *cli.App, c *cobra.Command, api *client.Client, o client.RunOptions) error {
	var raw json.RawMessage
	if err := api.Check(c.Context(), o, &raw); err != nil {
		return cli.Misread(c, err)
	}
	if err := a.Show(c, raw, table.Of(checkTable)); err != nil {
		return err
	}
	report, err := table.Decode[model.CheckReport](raw)
	refusals := report.Refusals()
	switch {
	case err != nil || len(refusals) == 0:
		return err
	case slices.ContainsFunc(refusals, func(f model.Finding) bool { return f.Name == model.NothingStaged }):
		return model.Problemf(model.NotFound, "nothing is staged")
	}
	return model.Problemf(model.Refused, "findings that block the upgrade: %d", len(refusals))
}

func checkTable(w io.Writer, r model.CheckReport) {
	if r.Version != "" {
		table.Row(w, "version", r.Version)
	}
	table.Row(w, "ok", table.Yes(r.OK))
	table.Row(w, "")
	table.Head(w, "MEMBER", "OK", "REPLAYED", "TOOK", "NOTE")
	found := slices.Clone(r.Findings)
	for _, m := range r.Members {
		table.Row(w, m.Name, table.Yes(len(m.Refusals()) == 0), strconv.Itoa(m.Replayed), m.Took, m.Note)
		found = append(found, m.Findings...)
	}
	findingsTable(w, found)
}

// findingsTable shows findings, and below them what to do about each.
func findingsTable(w io.Writer, found []model.Finding) {
	if len(found) == 0 {
		return
	}
	table.Row(w, "")
	table.Head(w, "FINDING", "SEVERITY", "MEMBER", "MEASURED", "LIMIT", "WHAT")
	for _, f := range found {
		table.Row(w, f.Name, string(f.Severity), f.Member, f.Measured, f.Limit, f.What)
	}
	if found = lists.Without(found, func(f model.Finding) bool { return f.Remedy == "" }); len(found) == 0 {
		return
	}
	table.Row(w, "")
	table.Head(w, "FINDING", "MEMBER", "REMEDY")
	for _, f := range found {
		table.Row(w, f.Name, f.Member, f.Remedy)
	}
}
