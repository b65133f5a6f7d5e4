package turn

import (
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// planWork returns the services that order stops on a host whose state is n, and whether the host reboots.
func planWork(order model.HostRun, n host.Needs) agent.Scope {
	needed := n.Reboot == model.NeedYes || order.RestartOthers && len(n.Others.Reboot) > 0
	switch {
	case order.Reboot == model.RebootAlways, order.Reboot == model.RebootIfNeeded && needed:
		return agent.Scope{Services: n.Services, Member: true}
	case order.Patch && order.RestartOthers:
		return agent.Scope{Services: n.WithDependents(slices.Concat(n.Restart, n.Others.Services))}
	case order.Patch:
		return agent.Scope{Services: n.Restart}
	}
	return agent.Scope{}
}

// othersToRestart returns the other units that order restarts on a host that does not reboot.
func othersToRestart(order model.HostRun, n host.Needs) []string {
	if !order.RestartOthers {
		return nil
	}
	return n.Others.Restart
}

// staleAfter returns the services and units that run old code, except for those in restarted.
func staleAfter(n host.Needs, restarted []string) []string {
	all := slices.Concat(slices.Sorted(maps.Keys(n.Replaced)), slices.Sorted(maps.Keys(n.Others.Stale)))
	return slices.DeleteFunc(all, func(name string) bool { return slices.Contains(restarted, name) })
}

// scope is planWork for this turn.
func (t *turn) scope() agent.Scope {
	n := t.needs
	n.Restart = t.affected()
	return planWork(t.order, n)
}

// affected returns the services that the patch affects, including those that it has restarted on another host.
func (t *turn) affected() []string {
	services := slices.Concat(t.needs.Restart, t.unplanned())
	if t.Journal.Failure == "" { // once the files are replaced, not every use of an old one shows
		services = append(services, t.Journal.Shield.Services...)
	}
	return t.needs.WithDependents(services)
}

// unplanned returns the services that the pending installation has restarted or ended on another host.
func (t *turn) unplanned() (services []string) {
	for _, row := range t.Upgrade.Members {
		if row.Host != nil && t.needs.Pending {
			services = append(services, row.Host.Unplanned...)
		}
	}
	return services
}

// hostPlan is the work of one host, and the obstacles to it.
type hostPlan struct {
	model.HostWork
	Findings   []model.Finding   `json:"findings,omitempty"`
	Fronted    []string          `json:"fronted,omitempty"`     // the services that hand over, even if they do not stop
	StopsEarly map[string]string `json:"stops-early,omitempty"` // see model.PlannedHost
	Undoes     string            `json:"undoes,omitempty"`      // in an undo, the ID of the patch that goes back
	Undone     string            `json:"undone,omitempty"`      // or of the host's last patch, if nothing of it is left
}

// plan returns the updates, restarts and reboot that order requires on this host. id is the patch's ID; if it
// is "", no download is kept.
func (a *Agent) plan(ctx context.Context, id string, q planRequest) (p hostPlan, err error) {
	order := q.HostRun
	f, found, err := a.freeze(ctx, id, q)
	if err != nil {
		return p, err
	}
	out := planWork(order, f.Needs)
	p.HostWork = model.HostWork{Packages: f.Packages, LeftOut: f.LeftOut, Restart: out.Services, Reboot: out.Member, Before: f.Needs.Boot}
	p.Unserved, err = a.unservedSincePatch(ctx, order, id == "")
	if err != nil {
		return p, err
	}
	if q.run != nil && patch.Purpose(q.run) == model.PatchCatchUp && f.Run != id {
		p.Downloads = f.Run
	}
	if q.run != nil && FollowsProofs(q.run, a.Self.ID) {
		p.Restarts = restartsByUpdate(order, f)
	}
	p.Fixes = f.Fixes
	p.Withheld = f.Needs.Withheld
	p.Unconfirmed = f.Unconfirmed
	p.Sources = f.Sources
	p.Undo = withWayBack(p.Undo, order, f.Needs)
	if f.Needs.Pending && !order.Undo {
		p.StopsEarly = earlyStops(f.Needs)
	}
	if order.Undo && f.Needs.WayBack != nil {
		p.addUndo(*f.Needs.WayBack)
	}
	if !p.Reboot {
		p.NeedsReboot = describeRebootNeed(f.Needs)
		p.Warnings = f.Needs.Warnings
		p.Others = othersToRestart(order, f.Needs)
		p.Stale = staleAfter(f.Needs, slices.Concat(p.Restart, p.Others))
	}
	if err := a.planFallback(ctx, &p.HostWork, f.Needs); err != nil {
		return p, err
	}
	if p.Undo != nil && !order.Undo { // a kernel's pin outlasts `undo: true`
		p.Undo.Stays = staysOf(f.Needs, p.Packages)
	}
	services, err := a.Host.Services(ctx)
	if err != nil {
		return p, err
	}
	for _, s := range services {
		if slices.Contains(p.Restart, s.Name) {
			p.Fronted = append(p.Fronted, s.Fronts...)
		}
	}
	more, err := a.workFindings(ctx, order, p.HostWork, f.Needs, services)
	p.Findings = slices.Concat(found, p.Findings, missedFindings(order, f.LeftOut, f.Needs.Withheld), more)
	return p, err
}

// restartsByUpdate applies the options of a patch to the effects of its updates, as planWork does to their sum.
func restartsByUpdate(order model.HostRun, f host.Frozen) map[string]model.UpdateRestarts {
	all := map[string]model.UpdateRestarts{}
	for source, effect := range f.Effects {
		r := model.UpdateRestarts{Units: slices.Clone(effect.Restart), Reboot: effect.Reboot}
		for _, name := range effect.Others {
			switch {
			case !order.RestartOthers:
			case slices.Contains(f.Needs.Others.Reboot, name):
				r.Reboot = true
			default:
				r.Units = append(r.Units, name)
			}
		}
		r.Reboot = r.Reboot && order.Reboot != model.RebootNever
		all[source] = r
	}
	return all
}

// freeze fixes the packages of a patch or an undo. For a reboot it only asks for the host's needs.
func (a *Agent) freeze(ctx context.Context, id string, q planRequest) (f host.Frozen, found []model.Finding, err error) {
	keep, err := a.openPatches()
	switch {
	case err != nil:
	case q.Undo:
		f, err = a.System.Freeze(ctx, id, keep, q.HostRun)
		if err == nil {
			found, err = a.returnsToWithheld(f)
		}
	case q.Patch:
		return a.freezeUpdates(ctx, id, keep, q)
	default:
		f.Needs, err = a.System.Needs(ctx, "")
	}
	return f, found, err
}

// maxKept is the number of patches whose downloads the root helper keeps. No more runs can be open.
const maxKept = 16

// openPatches returns the IDs of the patches that may still install on this host, including the missed ones that a catch-up may use.
// A failed run freezes anew when it is repeated.
func (a *Agent) openPatches() (ids []string, err error) {
	p, err := a.Look()
	for _, up := range p.Runs {
		row := up.Member(a.Self.ID)
		open := row != nil && !rollout.Finished(*row) && !up.Completed && up.Phase != model.PhaseFailed
		if open && patch.IsPatch(up) && patchID(up) != "" {
			ids = append(ids, DownloadsOf(up, a.Self.ID))
		}
	}
	if err != nil {
		return nil, err
	}
	h, err := fsm.Find(a.Records, (*fsm.View).HostProof, a.Self.ID)
	ids = local.AppendMissing(ids, h.KeptRuns()...)
	return ids[:min(len(ids), maxKept)], err
}

// freezeDebs fixes the list of updates to install, like System.Freeze, but takes them from the staged package of
// debs.
func (a *Agent) freezeDebs(ctx context.Context, id string, keep []string) (f host.Frozen, err error) {
	if err := a.Cluster.ReadIndex(ctx); err != nil { // for a dry run, the package may just have been staged
		return f, err
	}
	p, err := a.Look()
	if err != nil {
		return f, err
	}
	i := slices.IndexFunc(p.Runs, func(up *model.Upgrade) bool {
		return patch.IsPatch(up) && up.Archive.Hosts.Offline && (id == "" || id == patchID(up))
	})
	if i < 0 {
		return f, model.Problemf(model.Refused, "the package of debs is no longer staged")
	}
	archive := p.Runs[i].Archive
	pkg, err := a.Package(ctx, archive)
	if err != nil {
		return f, err
	}
	lists, err := a.KeyLists()
	if err != nil {
		return f, err
	}
	return a.Offline.FreezeDebs(ctx, id, keep, pkg, archive.Size, lists)
}
