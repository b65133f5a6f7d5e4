package turn

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file finds the updates that a failure is evidence against.

const noLink = "no update has a link to the fault"

// links returns unknown links after an error, which must not hold up an undo.
func (a *Agent) links(ctx context.Context, run string, changes []model.PackageChange) host.Links {
	links, err := a.System.Links(ctx, run, system.NamesOf(changes))
	if err != nil {
		return host.Links{Unknown: ledger.Brief(err)}
	}
	return links
}

// packagesBehind returns the updates of a daemon's own packages, or else those of the code that it loads.
func packagesBehind(name string, link host.Link) (packages []string, why string) {
	if len(link.Own) > 0 {
		return link.Own, name + " has failed after the update of its package"
	}
	return link.Loaded, name + " has failed after an update that it depends on"
}

// judgeFaults blames all changes unless each fault has a link to some.
func judgeFaults(links host.Links, ill []string, changes []model.PackageChange) journal.Verdict {
	v := journal.Verdict{Blame: model.Blame{Packages: changes, Why: noLink}}
	if links.Unknown != "" {
		v.Blame.Why = "it is unknown which update is at fault: " + links.Unknown
	}
	var names, reasons []string
	for _, name := range ill {
		link, isDaemon := links.Daemons[name]
		if !isDaemon { // a lost mount or route may explain the other faults
			return v
		}
		if packages, why := packagesBehind(name, link); len(named(changes, packages)) > 0 {
			names = append(names, packages...)
			reasons = append(reasons, why)
		}
	}
	v.Suspects = model.Blame{Packages: named(changes, names), Why: natural.List(reasons, 2)}
	if len(ill) > 0 && len(reasons) == len(ill) {
		v.Blame = v.Suspects
	}
	return v
}

// named returns the changes of some packages.
func named(changes []model.PackageChange, names []string) (some []model.PackageChange) {
	for _, one := range changes {
		if slices.Contains(names, one.Name) {
			some = append(some, one)
		}
	}
	return updatesFirst(some)
}

// updatesFirst puts the new packages last. The first suspect of a source names its entry, which a search looks for among the
// pending updates.
func updatesFirst(changes []model.PackageChange) []model.PackageChange {
	var updates, added []model.PackageChange
	for _, one := range changes {
		if system.IsNew(one) {
			added = append(added, one)
		} else {
			updates = append(updates, one)
		}
	}
	return append(updates, added...)
}

func without(names, others []string) []string {
	return lists.Without(names, func(name string) bool { return slices.Contains(others, name) })
}

// judge records the evidence of a failed patch once, before an undo changes the host.
func (t *turn) judge(ctx context.Context) error {
	if t.Journal.Verdict != nil || t.Journal.Undo != nil || !t.order.Patch || t.order.Undo {
		return nil
	}
	if err := t.noteIll(ctx); err != nil {
		return err
	}
	v := t.verdict(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	t.Journal.Verdict = &v
	return t.Save()
}

func (t *turn) verdict(ctx context.Context) journal.Verdict {
	links := t.agent.links(ctx, t.patchID(), t.work.Packages)
	changed := t.needs.Changed
	certain := func(packages []model.PackageChange, why string) journal.Verdict {
		blame := model.Blame{Packages: packages, Why: why}
		return journal.Verdict{Blame: blame, Suspects: blame}
	}
	switch {
	case t.Journal.Network.Damage != "" && len(changed) > 0: // any other fault may follow from that
		return journal.Verdict{Blame: model.Blame{Packages: changed, Why: "the patch has damaged the host's network"}}
	case len(links.Failed) > 0:
		v := certain(named(t.work.Packages, links.Failed), "the installation of "+natural.List(links.Failed, 3)+" has failed")
		v.Blame.Failed = links.Failed
		return v
	case t.trialIs(boot.Failed) && len(t.booted(links)) > 0:
		return certain(t.booted(links), "the trial boot has failed")
	case len(changed) == 0:
		return certain(nil, "no package was changed")
	case t.needs.Pending, t.trialIs(boot.Failed): // the faults of the daemons only follow from that
		return judgeFaults(links, nil, changed)
	case (t.heldUp || t.Journal.Path.Broken != "") && len(t.Journal.Ill) == 0:
		return journal.Verdict{Blame: model.Blame{Why: "the other hosts could not spare this one"}, ByHand: true}
	case len(t.Journal.Full) > 0 && len(t.Journal.Ill) == 0:
		return journal.Verdict{Blame: model.Blame{Why: natural.List(t.Journal.Full, 3) + " was full, or limited its clients"}, ByHand: true}
	case t.stoppedByHand(ctx):
		return journal.Verdict{Blame: model.Blame{Why: "a person has stopped " + natural.List(t.Journal.Ill, 3)}, ByHand: true}
	}
	v := judgeFaults(links, t.Journal.Ill, changed)
	if t.leftKernel() && len(v.Suspects.Packages) > 0 { // the host leaves its kernel in the same round, which may be the cure
		v.Suspects.Packages = named(changed, append(system.NamesOf(v.Suspects.Packages), links.Boot...))
	}
	return v
}

// booted returns the updates that a trial boot has tried. If this host had its kernel before the turn, only the plans of the others name it.
func (t *turn) booted(links host.Links) []model.PackageChange {
	own := named(t.needs.Changed, links.Boot)
	if slices.ContainsFunc(system.NamesOf(own), system.IsKernel) {
		return own
	}
	for _, one := range patch.Changes(t.Upgrade) {
		if system.IsKernel(one.Name) {
			own = append(own, one)
		}
	}
	return own
}

// noteIll adds the present faults to the journal. While the turn has stopped services, it cannot see any.
func (t *turn) noteIll(ctx context.Context) error {
	if len(t.Journal.Stopped) > 0 {
		return nil
	}
	all, _, err := t.Monitor.ProbeAll(ctx)
	if step.Retryable(err) {
		return err
	}
	for _, service := range t.needs.Services {
		r := all[service]
		mayRecover := r.Starting && !r.Hopeless()
		if !r.Healthy && !mayRecover && !r.Full {
			t.Journal.Ill = local.AppendMissing(t.Journal.Ill, service)
		}
	}
	v, err := t.losses(ctx)
	t.Journal.Ill = local.AppendMissing(t.Journal.Ill, v.Units...)
	explained := len(v.Units)
	if v.OwnTest && len(t.Journal.Ill) == 0 { // a full server turns that test away too
		if err := t.NoteFull(ctx); step.Retryable(err) {
			return err
		}
		explained += min(len(t.Journal.Full), 1)
	}
	if len(v.Faults) > explained {
		t.Journal.Ill = local.AppendMissing(t.Journal.Ill, "the host")
	}
	if step.Retryable(err) {
		return err
	}
	return nil
}

// losses compares the host with the baseline of this turn, if it has one yet.
func (t *turn) losses(ctx context.Context) (v Comparison, err error) {
	b, err := t.agent.baselines.Read()
	if err != nil || b.Turn != t.Journal.Key {
		return v, err
	}
	v, err = t.agent.baselines.Compare(ctx, b)
	return v, step.FinalIfRefused(err)
}

// stoppedByHand reports whether all faults are units that a person has stopped, or their dependents. Before the
// probation, a maintainer script may have asked for the stop.
func (t *turn) stoppedByHand(ctx context.Context) bool {
	if t.Row.Step != model.StepProbation || len(t.Journal.Ill) == 0 {
		return false
	}
	v, err := t.losses(ctx)
	if err != nil || v.ByRequest < len(v.Faults) {
		return false
	}
	stopped := slices.DeleteFunc(without(t.needs.Services, t.Journal.Stopped), func(service string) bool {
		p, err := t.Host.Probe(ctx, service)
		return err != nil || !p.StoppedByHand
	})
	return len(without(t.Journal.Ill, append(t.needs.WithDependents(stopped), v.Units...))) == 0
}

// blame returns the verdict, corrected by the result of the undo.
func (t *turn) blame() *model.Blame {
	v, u := t.Journal.Verdict, t.Journal.Undo
	switch {
	case v == nil:
		return nil
	case u == nil || u.Result == "" || v.ByHand:
		return &v.Blame
	}
	all := slices.Concat(u.Changed, named(v.Blame.Packages, without(system.NamesOf(v.Blame.Packages), system.NamesOf(u.Changed))))
	if u.Result == model.UndoFailed {
		return &model.Blame{Packages: all, Why: "the undo has not repaired the host", Failed: v.Blame.Failed}
	}
	if suspects := t.outOfUse(v.Suspects.Packages); u.Failure == "" && len(suspects) > 0 {
		return &model.Blame{Packages: suspects, Why: v.Suspects.Why, Failed: v.Blame.Failed}
	}
	if gone := t.outOfUse(all); len(gone) > 0 {
		return &model.Blame{Packages: gone, Why: "the host was healthy again after the undo", Failed: v.Blame.Failed}
	}
	return &v.Blame
}

// outOfUse returns the changes that were undone, were never made, or are left behind with a failed kernel.
func (t *turn) outOfUse(changes []model.PackageChange) []model.PackageChange {
	u := t.Journal.Undo
	installed := without(system.NamesOf(u.Changed), u.Reverted)
	return slices.DeleteFunc(updatesFirst(changes), func(one model.PackageChange) bool {
		left := t.leftKernel() && system.IsBooted(one.Name)
		return slices.Contains(installed, one.Name) && !left
	})
}
