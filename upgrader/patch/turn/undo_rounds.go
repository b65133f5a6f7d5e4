package turn

import (
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file chooses the rounds of an undo. The suspects go back first, and then the other packages. Those of healthy
// daemons go only if nothing else has helped, since some daemons refuse any downgrade.

// planRound freezes the next round that has work, and sets u.Planned. It reports whether the host is worth judging afterwards.
func (t *turn) planRound(ctx context.Context, u *journal.Undo) (promising bool, err error) {
	if len(u.Forward) > 0 {
		u.Planned, err = t.freezeRound(ctx, host.Round{Forward: u.Forward})
		return u.Planned > 0, err
	}
	if err := t.look(ctx); err != nil {
		return false, err
	}
	first := u.Failure == ""
	if !t.mayReinstall() {
		u.Scope = journal.UndoAll
		return first && t.leftKernel(), nil
	}
	links := t.agent.links(ctx, t.patchID(), u.Changed)
	u.Well = slices.DeleteFunc(without(slices.Sorted(maps.Keys(links.Daemons)), t.Journal.Ill), func(name string) bool {
		return !links.Daemons[name].Runs
	})
	for ; u.Scope != journal.UndoAll; u.Widen() {
		r := t.partialRound(u, links)
		if r.IsZero() {
			continue
		}
		u.Planned, err = t.freezeRound(ctx, r)
		if step.IsFailure(err) {
			t.Log.Warn("a part of the patch cannot go back alone", "error", err)
			continue
		}
		if err != nil || u.Planned > 0 || u.Scope == journal.UndoSuspects && t.suspectsAreGone(links) {
			return true, err
		}
	}
	u.Planned, err = t.freezeRound(ctx, host.Round{Spare: u.Returned})
	return u.Planned > 0 || first && t.leftKernel(), err
}

// partialRound returns the round of the present scope, or the zero Round if the evidence does not narrow the undo.
func (t *turn) partialRound(u *journal.Undo, links host.Links) host.Round {
	if u.Scope == journal.UndoSuspects {
		return host.Round{Only: system.NamesOf(t.Journal.Verdict.Suspects.Packages)}
	}
	own := func(daemons []string) (packages []string) {
		for _, name := range daemons {
			packages = local.AppendMissing(packages, links.Daemons[name].Own...)
		}
		return packages
	}
	spare := without(own(u.Well), own(t.Journal.Ill))
	if len(spare) == 0 || len(t.Journal.Ill) == 0 { // without a visible fault, a healthy host would clear nothing
		return host.Round{}
	}
	return host.Round{Spare: local.AppendMissing(spare, u.Returned...)}
}

// suspectsAreGone reports whether the rest of the patch can stay without any reinstallation, as after a bad kernel.
func (t *turn) suspectsAreGone(links host.Links) bool {
	return len(t.Journal.Undo.Changed) > 0 && !links.Unfinished && len(t.outOfUse(t.Journal.Verdict.Suspects.Packages)) > 0
}

// freezeRound returns the number of packages in a round.
func (t *turn) freezeRound(ctx context.Context, r host.Round) (int, error) {
	keep, err := t.patchesToKeep()
	if err != nil {
		return 0, err
	}
	var f host.Frozen
	err = t.Await(ctx, t.Options.Deadline, "the package manager", func() (final bool, err error) {
		f, err = t.System.FreezeRound(ctx, t.patchID(), keep, r)
		if model.KindOf(err) == model.Conflict {
			return false, step.Failure(ledger.Brief(err))
		}
		return true, step.FinalIfRefused(err)
	})
	if err != nil {
		return 0, err
	}
	return len(f.Packages), nil
}

// noteRound adds the changes of this round to the journal.
func (t *turn) noteRound(u *journal.Undo) {
	switch names := system.NamesOf(t.needs.Changed); {
	case u.Planned == 0:
	case len(u.Forward) > 0:
		u.Returned = local.AppendMissing(u.Returned, names...)
		u.Reverted = without(u.Reverted, names)
	default:
		u.Reverted = local.AppendMissing(u.Reverted, names...)
	}
}

// afterFailedRound chooses the next round, or ends the undo.
func (t *turn) afterFailedRound(ctx context.Context, u *journal.Undo, cause error) error {
	if err := t.look(ctx); step.Retryable(err) {
		return err
	}
	t.noteRound(u)
	if err := t.noteIll(ctx); err != nil {
		return err
	}
	u.Result = model.UndoFailed
	details := step.DetailsOf(cause)
	u.Failure = details.Cause
	u.Remedy = details.Remedy
	u.Logs = details.Logs
	if back := t.needs.WayBack; back != nil && back.ConfigNote != "" {
		u.Failure += "; " + back.ConfigNote
	}
	wentBack := u.Planned > 0 && len(u.Forward) == 0
	u.Forward = nil
	if wentBack {
		u.Forward = t.harmful(ctx, func(name string) bool { return slices.Contains(u.Well, name) })
	}
	if len(u.Forward) == 0 && (u.Stage == journal.UndoReinstalling || !u.Widen()) {
		u.Stage = journal.UndoEnded
		return ctx.Err()
	}
	u.Stage = journal.UndoPlanning
	u.Planned = 0
	t.Journal.Drained = nil // the round may have failed after its undrain
	return ctx.Err()
}

// harmful names the packages whose old versions have just made a healthy daemon ill.
func (t *turn) harmful(ctx context.Context, wasWell func(daemon string) bool) (names []string) {
	links := t.agent.links(ctx, t.installation(), t.needs.Changed)
	for name, link := range links.Daemons {
		scriptFailed := len(without(link.Own, links.Failed)) < len(link.Own) // a postinst fails if its daemon does not start
		if wasWell(name) && (scriptFailed || slices.Contains(t.Journal.Ill, name)) {
			packages, _ := packagesBehind(name, link)
			names = append(names, packages...)
		}
	}
	return system.NamesOf(named(t.needs.Changed, names))
}
