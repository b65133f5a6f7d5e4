package patch

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
)

func withholdCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("withhold [PACKAGE[=VERSION]]", "Keep an update out of every patch, or list those that are kept out", 0, 1, nil)
	c.Long = c.Short + `.
Patches leave it out on all hosts, with the other binaries of its source and the updates that need
it, and install the rest. That includes patches that have begun. A later version is not withheld;
without VERSION all are, until theseus host allow. A host that has the version keeps it.
An approval of the version is taken back, and does not return when it is allowed.`
	reason := c.Flags().String("reason", "", "why, for the list and the audit trail")
	c.RunE = func(c *cobra.Command, args []string) error {
		switch {
		case len(args) == 0 && c.Flags().Changed("reason"):
			return cli.Usage(c, errors.New("--reason needs the name of a package"))
		case len(args) == 0:
			return a.With(c, func(api *client.Client) error { return listWithheld(a, c, api) })
		}
		one, err := parsePackageVersion(args[0])
		if err != nil {
			return cli.Usage(c, err)
		}
		if *reason == "" {
			return cli.Usage(c, errors.New("say why with --reason TEXT"))
		}
		return a.With(c, func(api *client.Client) error {
			r, err := api.Withhold(c.Context(), model.WithholdRequest{Package: one.Package, Version: one.Version, Reason: *reason})
			if err != nil {
				return cli.Misread(c, err)
			}
			if r.Warning != "" {
				a.Tell(nil, "warning: %s", r.Warning)
			}
			return a.Tell(nil, "withheld %s, with all binaries of the source %s", one, r.Source)
		})
	}
	return c
}

func listWithheld(a *cli.App, c *cobra.Command, api *client.Client) error {
	all, err := api.Withheld(c.Context())
	if err != nil {
		return err
	}
	return cli.ShowValue(a, c, all, func(w io.Writer, _ json.RawMessage) error {
		var rows [][]string
		for _, one := range all {
			if !table.Wide(w) {
				one.Reason = legacy.WithheldCause(one)
			}
			if one.Run != "" {
				one.By = "run " + target.Short(one.Run)
			}
			rows = append(rows, []string{one.Package, cmp.Or(one.Version, "all"), table.Seconds(one.At), one.By, one.Reason})
		}
		table.Grid(w, []string{"PACKAGE", "VERSION", "SINCE", "BY", "REASON"}, rows)
		return nil
	})
}

func parsePackageVersion(arg string) (model.PackageVersion, error) {
	name, version, hasVersion := strings.Cut(arg, "=")
	one := model.PackageVersion{Package: name, Version: version}
	if hasVersion && version == "" { // as from an unset variable
		return one, fmt.Errorf("%.70q has no version after the =: add it, or leave the = out for all versions", arg)
	}
	return one, patch.CheckWithheld(one)
}
