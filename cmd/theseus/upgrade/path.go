package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/catalog"
)

// hopPath is the remaining hops to a version. It is derived from the cluster and the catalog alone.
type hopPath struct {
	from     catalog.Position
	hops     []catalog.Hop
	stops    []catalog.Stop
	warnings []string
	// record is the cluster's last upgrade, or nil. If that upgrade is not completed, it is the path's first hop.
	record *client.Upgrade
}

// pending returns the first hop's upgrade if the cluster has it already, or nil.
func (p hopPath) pending() *client.Upgrade {
	if p.record == nil || p.record.Completed {
		return nil
	}
	return p.record
}

// started reports whether an upgrade is far enough along that its package file is no longer needed.
func started(u *client.Upgrade) bool {
	return u != nil && (u.Status == "working" || u.Status == "finished")
}

// failedCleanly reports whether an upgrade of services has failed, and has left no host on its version.
func failedCleanly(u client.Upgrade) bool {
	ahead := slices.ContainsFunc(u.Nodes, func(n client.Node) bool { return model.Step(n.Step) == model.StepDone })
	return u.Name != "" && u.Status == "failed" && !ahead
}

// subject returns the catalog name of the software being upgraded.
func subject(u client.Upgrade) string { return cmp.Or(u.Service, staging.Product) }

// position reads the running versions. Call it after a consistent read through the same member.
func position(ctx context.Context, api *client.Client, target catalog.Item) (catalog.Position, error) {
	var info model.Info
	if _, err := api.Read(ctx, "info", nil, &info); err != nil {
		return catalog.Position{}, err
	}
	if !supportsStaging(info) {
		return catalog.Position{}, model.Problemf(model.Refused, "%s does not stage packages, which an upgrade over several versions needs: upgrade it to one FILE at a time", api.Endpoint())
	}
	at := catalog.Position{Theseus: info.ClusterVersion, Services: map[string][]string{}, Hosts: map[string][]string{}}
	if !target.OfServices() {
		return at, nil
	}
	var services []model.Service
	_, err := api.Read(ctx, "services", url.Values{"consistent": {"true"}}, &services)
	for _, s := range services {
		for _, host := range s.Members {
			at.Services[s.Name] = append(at.Services[s.Name], host.Version)
			at.Hosts[s.Name] = append(at.Hosts[s.Name], host.Name)
		}
	}
	return at, err
}

// recordOf returns the run that decides the path of the package with a name, or nil. The upgrade of another name does not,
// and neither does a patch for a service.
func recordOf(ctx context.Context, api *client.Client, name string) (*client.Upgrade, error) {
	u, err := run.OnRecord(ctx, api)
	if err != nil || u == nil {
		return u, err
	}
	if isOwn := name == staging.Product; isOwn && u.Name == "" || u.Name != "" && u.Service == name {
		return u, nil
	}
	u, err = run.OnRecord(ctx, api.ForUpgrade(name))
	if err != nil || u == nil || u.Past {
		return nil, err
	}
	return u, nil
}

// findPath plans the hops to the target. It changes nothing.
func findPath(ctx context.Context, api *client.Client, target catalog.Item, in *catalog.Catalog) (p hopPath, err error) {
	if p.record, err = recordOf(ctx, api, target.Name); err != nil {
		return p, err
	}
	at, err := position(ctx, api, target)
	if err != nil {
		return p, err
	}
	if !target.OfServices() {
		if p.stops, err = catalog.Stops(ctx, in, at.Theseus, target.Version); err != nil {
			return p, err
		}
	}
	target = catalog.WithStops(p.stops, []catalog.Item{target})[0]
	planned, err := p.plan(at, target, catalog.WithStops(p.stops, in.Items()))
	if model.KindOf(err) == model.Refused && catalog.Barrier(p.stops, target.Version) != "" {
		var stops []string
		for _, stop := range p.stops {
			stops = append(stops, stop.String())
		}
		err = cli.Advise(err, "the required stops: "+strings.Join(stops, "; "))
	}
	return planned, err
}

func (p hopPath) plan(at catalog.Position, target catalog.Item, items []catalog.Item) (_ hopPath, err error) {
	p.from = at
	u := p.pending()
	if u == nil {
		p.hops, p.warnings, err = catalog.PlanHops(at, target, items)
		return p, err
	}
	if failedCleanly(*u) && u.Service == target.Name {
		hops, warnings, err := catalog.PlanHops(at, target, items)
		if err == nil && "sha256:"+hops[0].Item.SHA256 != u.Archive { // the first hop's package replaces that upgrade
			return hopPath{from: at, hops: hops, warnings: warnings}, nil
		}
	}
	i := slices.IndexFunc(items, func(it catalog.Item) bool { return it.Name == subject(*u) && manifest.SameVersion(it.Version, u.To) })
	onPath := run.ViewOf(*u).Traits().Upgrade && i >= 0 && items[i].Name == target.Name && !manifest.Lower(target.Version, u.To)
	otherPackage := onPath && !started(u) && u.Archive != "sha256:"+items[i].SHA256
	if !onPath || otherPackage {
		return p, pendingUpgradeError(*u, target)
	}
	first := items[i]
	if !started(u) && !at.Runs(first) { // plan again, since a later package may have replaced one that failed
		if p.hops, p.warnings, err = catalog.PlanHops(at, target, items); err == nil && p.hops[0].Item.SHA256 != first.SHA256 {
			err = pendingUpgradeError(*u, target)
		}
		return p, err
	}
	hop := at.Hop(first)
	hop.From = u.From
	if first.SHA256 != target.SHA256 {
		p.hops, p.warnings, err = catalog.PlanHops(at.After(first), target, items)
	}
	p.hops = append([]catalog.Hop{hop}, p.hops...)
	return p, err
}

// pendingUpgradeError refuses a path because of another upgrade that is not completed.
func pendingUpgradeError(u client.Upgrade, target catalog.Item) error {
	what := fmt.Sprintf("an upgrade to %s %s", subject(u), u.To)
	remedy := "delete it with `" + kind.PackageCommand(u.Name, "unstage") + "`"
	if t := run.ViewOf(u).Traits(); !t.Upgrade {
		what = "a " + t.Title
	}
	switch u.Status {
	case "working":
		remedy = "wait for it to end with `" + kind.PackageCommand(u.Name, "status") + " --follow`"
	case "finished":
		remedy = "end it with `" + kind.PackageCommand(u.Name, "complete") + "`, or `" + kind.PackageCommand(u.Name, "rollback") + "`"
	}
	return model.Problemf(model.Conflict, "%s already exists (%s), and is not the catalog's first hop to %s %s: %s", what, u.Status, target.Name, target.Version, remedy)
}

// asPlan returns the path in the form of `theseus system upgrade plan`.
func (p hopPath) asPlan() model.Plan {
	target := p.hops[len(p.hops)-1].Item
	plan := model.Plan{Service: target.Name, From: p.hops[0].From, To: target.Version, Warn: p.warnings}
	for _, h := range p.hops {
		plan.Hops = append(plan.Hops, model.Hop{From: h.From, To: h.Item.Version, Rule: "manifest", Reason: "the manifest allows it", Known: "named",
			Backup: slices.ContainsFunc(h.Item.Services, func(s catalog.Service) bool { return s.Backup })})
		plan.Warn = append(plan.Warn, h.OneWay...)
	}
	return plan
}

// needsHopsError is the error for a catalog package that was refused and may need several hops.
type needsHopsError struct {
	error
	item catalog.Item
}

func (e *needsHopsError) Unwrap() error { return e.error }

// Advice suggests the command for a multi-hop upgrade.
func (e *needsHopsError) Advice() string {
	command := "theseus system upgrade --to " + e.item.Version
	if e.item.OfServices() {
		command += " --service " + e.item.Name
	}
	return "to upgrade through the catalog's versions in between, run: " + command
}

// refuseSkippedStops refuses a package of Theseus from a catalog if the catalog shows that it would skip a migration.
func refuseSkippedStops(ctx context.Context, api *client.Client, in *File) error {
	if in.Catalog == nil || in.Item.OfServices() {
		return nil
	}
	at, err := position(ctx, api, *in.Item)
	if err != nil {
		return err
	}
	stops, err := catalog.Stops(ctx, in.Catalog, at.Theseus, in.Item.Version)
	if err != nil || catalog.Barrier(stops, in.Item.Version) == "" {
		return err
	}
	refusal := model.Problemf(model.Refused, "%s → %s would skip a required stop: %s; nothing was staged",
		at.Theseus, in.Item.Version, stops[0])
	return &needsHopsError{refusal, *in.Item}
}

// suggestHops adds the remedy to the refusal of a catalog's item that is too far ahead.
func suggestHops(ctx context.Context, api *client.Client, item *catalog.Item, refusal error) error {
	if item == nil || !cli.Answered("", http.StatusUnprocessableEntity)(refusal) {
		return refusal
	}
	at, err := position(ctx, api, *item)
	if err != nil || at.Runs(*item) || at.Ahead(*item) || at.Refusal(*item) == "" {
		return refusal
	}
	return &needsHopsError{refusal, *item}
}
