package upgrade

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/catalog"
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
"3.6.0 from 2.9.5 skips 3.3". It stops at each release of the catalog that has migrations.
Nothing is changed; the exit code is 6 if there is no path.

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
			offered, err := readOffer(a, c, api, &to)
			if err != nil {
				return err
			}
			return plan(a, c, api, to.version, known, offered)
		})
	}
	return c
}

// offer is a catalog's contribution to a plan.
type offer struct {
	newest   string   // the newest stable version
	releases []string // with the stops among their version rules, which every server understands
	stops    []catalog.Stop
}

// readOffer reads the catalog, if there is one.
func readOffer(a *cli.App, c *cobra.Command, api *client.Client, to *toFlags) (o offer, err error) {
	if !to.catalog.Given() {
		return o, nil
	}
	in, err := to.catalog.Open(c.Context(), a)
	if err != nil {
		return o, err
	}
	if item, err := in.Find(staging.Product); err == nil {
		o.newest = item.Version
	}
	from, target, err := planEnds(c.Context(), api, to.version, o.newest)
	if err != nil {
		return o, err
	}
	if o.stops, err = catalog.Stops(c.Context(), in, from, target); err != nil {
		return o, err
	}
	o.releases = Candidates(catalog.WithStops(o.stops, in.Items()), to.version)
	if barrier := catalog.Barrier(o.stops, target); barrier != "" { // the catalog may lack the target
		o.releases = append(o.releases, model.Release{Version: target, From: barrier}.String())
	}
	return o, nil
}

// withStops adds the catalog's migrations to the hops of a plan. The server knows only those of the staged package.
func withStops(p model.Plan, stops []catalog.Stop) model.Plan {
	for i, h := range p.Hops {
		at := slices.IndexFunc(stops, func(s catalog.Stop) bool { return s.Version == h.To })
		if at < 0 || h.Known == "staged" {
			continue
		}
		p.Hops[i].Reason += "; " + stops[at].String()
		p.Hops[i].Backup = h.Backup || stops[at].Converts
	}
	return p
}

// planEnds returns the cluster version, and the target that the server will choose.
func planEnds(ctx context.Context, api *client.Client, to, newest string) (from, target string, err error) {
	var info model.Info
	if _, err := api.Read(ctx, "info", nil, &info); err != nil {
		return "", "", err
	}
	if to != "" {
		return info.ClusterVersion, strings.TrimPrefix(to, "v"), nil
	}
	u, err := run.OnRecord(ctx, api)
	if err != nil || u == nil || subject(*u) != staging.Product {
		return info.ClusterVersion, newest, err
	}
	return info.ClusterVersion, u.To, nil
}

// plan requests the path to a version. The default is the staged version, or else the newest.
func plan(a *cli.App, c *cobra.Command, api *client.Client, to string, known []string, o offer) error {
	known = append(known, o.releases...)
	var raw json.RawMessage
	err := api.Plan(c.Context(), to, known, &raw)
	var refused *model.Error
	if to == "" && o.newest != "" && errors.As(err, &refused) && refused.Code == http.StatusNotFound {
		err = api.Plan(c.Context(), o.newest, known, &raw)
	}
	if err != nil {
		return err
	}
	if len(o.stops) == 0 {
		return a.Show(c, raw, table.Of(planTable))
	}
	var p model.Plan
	if err := json.Unmarshal(raw, &p); err != nil {
		return err
	}
	return cli.ShowValue(a, c, withStops(p, o.stops), table.Of(planTable))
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
	p, err := findPath(c.Context(), api, target, in)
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
	if len(p.Steps) == 0 {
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
