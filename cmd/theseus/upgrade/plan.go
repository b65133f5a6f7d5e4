package upgrade

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

func planCommand(a *cli.App) *cobra.Command {
	var to toFlags
	var known []string
	c := cli.Leaf("plan", "Show the upgrade path from the running version to another", 0, 0, nil)
	c.Long = c.Short + `.

The target is --to, else the staged version, else the newest stable version in the
catalog. The path includes the latest known patch of each release line in between, or
the line itself if no patch is known. Known versions come from the staged package, the
catalog (--catalog or THESEUS_CATALOG) and --known. The path respects each package's
rules about the versions it upgrades from, as given by the catalog or by --known, as in
"3.6.0 from 2.9.5 skips 3.3". Nothing is changed; the exit code is 6 if there is no path.

With --service the path is that of a service in the catalog, by its manifests' from rules.`
	to.catalog.Define(c.Flags())
	c.Flags().StringVar(&to.version, "to", "", "the target version")
	c.Flags().StringVar(&to.service, "service", "", "plan for the service package with this `NAME` in the catalog")
	c.Flags().StringSliceVar(&known, "known", nil, "an available version (repeatable)")
	c.RunE = func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			if to.service != "" && to.service != staging.Product {
				return planService(a, c, api, &to)
			}
			newest, offered, err := to.catalog.Offer(c, a, to.version)
			if err != nil {
				return err
			}
			return plan(a, c, api, to.version, newest, append(known, offered...))
		})
	}
	return c
}

// plan requests the path to a version. The default is the staged version, or else the newest.
func plan(a *cli.App, c *cobra.Command, api *client.Client, to, newest string, known []string) error {
	var raw json.RawMessage
	err := api.Plan(c.Context(), to, known, &raw)
	var refused *model.Error
	if to == "" && newest != "" && errors.As(err, &refused) && refused.Code == http.StatusNotFound {
		err = api.Plan(c.Context(), newest, known, &raw)
	}
	if err != nil {
		return err
	}
	return a.Show(c, raw, table.Of(planTable))
}

// planService shows the path of a service through the catalog.
func planService(a *cli.App, c *cobra.Command, api *client.Client, to *toFlags) error {
	if err := cli.Without(c, "with --service, whose versions come from the catalog", "known"); err != nil {
		return err
	}
	in, target, err := to.find(a, c)
	if err != nil {
		return err
	}
	p, err := findPath(c.Context(), api, target, in.Items())
	if err != nil {
		return err
	}
	return cli.ShowValue(a, c, p.asPlan(), table.Of(planTable))
}

func planTable(w io.Writer, p model.Plan) {
	table.Optional(w, "service", p.Service)
	table.Row(w, "version", cmp.Or(p.FromLabel, p.From)+" -> "+cmp.Or(p.ToLabel, p.To))
	for _, f := range p.First {
		table.Row(w, "first", f)
	}
	for _, warning := range p.Warn {
		table.Row(w, "warning", warning)
	}
	if len(p.Hops) == 0 {
		return
	}
	table.Row(w, "")
	table.Head(w, "FROM", "TO", "AVAILABLE", "BACKUP", "REASON")
	for _, h := range p.Hops {
		from, to := hopVersions(p, h)
		table.Row(w, from, to, available(h.Known), table.Yes(h.Backup), h.Reason)
	}
	if len(p.Steps) == 0 { // older servers send no steps
		return
	}
	table.Row(w, "")
	table.Head(w, "STEP", "TAKES", "WHAT")
	for _, s := range p.Steps {
		table.Row(w, s.Step, cmp.Or(s.Takes, "-"), s.What)
	}
}

// available describes whether a step's release is available: staged, or named by --known or a catalog.
func available(known string) string {
	switch known {
	case "":
		return "not known"
	case "named":
		return "yes"
	}
	return known
}

// hopVersions returns the two sides of a hop for display, with the plan's labels where they apply.
func hopVersions(p model.Plan, h model.Hop) (from, to string) {
	if h.From != p.From || h.To != p.To {
		return h.From, h.To
	}
	return cmp.Or(p.FromLabel, h.From), cmp.Or(p.ToLabel, h.To)
}
