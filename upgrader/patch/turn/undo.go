package turn

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// This file takes the work of a failed turn back, on a host that has kept the old versions.

// installation returns the ID of the turn's patch, or of its undo once that is planned.
func (t *turn) installation() string {
	if u := t.Journal.Undo; u != nil && u.Planned > 0 {
		return t.patchID() + host.UndoSuffix
	}
	return t.patchID()
}

// withWayBack returns a copy of undo with the packages' part from n. Either may be missing.
func withWayBack(undo *model.HostUndo, order model.HostRun, n host.Needs) *model.HostUndo {
	if n.WayBack == nil {
		return undo
	}
	u := *cmp.Or(undo, &model.HostUndo{})
	u.Stays = n.WayBack.Stays
	if order.Undo && !n.WayBack.Begun.IsZero() {
		u.Patched = n.WayBack.Begun.UTC().Format(time.RFC3339)
	}
	return &u
}

// renewWayBack reserves space for the journals, and keeps the old versions again if packages have changed since the checks.
func (t *turn) renewWayBack(ctx context.Context) error {
	if t.needs.WayBack == nil || t.order.Undo {
		return nil
	}
	if err := t.Journals().KeepSpares(); err != nil || !t.needs.WayBack.Outdated {
		return err
	}
	keep, err := t.patchesToKeep()
	if err != nil {
		return err
	}
	if _, err := t.System.Freeze(ctx, t.patchID(), keep, t.order); err != nil {
		return step.FinalIfRefused(err)
	}
	return t.look(ctx)
}

func (t *turn) patchesToKeep() ([]string, error) {
	keep, err := t.agent.openPatches()
	return local.AppendMissing(keep, t.patchID()), err
}

// declareLineage tells the host which patch this turn belongs to, and which patches bake on it or have halted there.
func (t *turn) declareLineage(ctx context.Context) error {
	p, err := t.Look()
	if err != nil {
		return err
	}
	var rolling, halted []string
	for _, up := range p.Runs {
		switch {
		case !patch.IsPatch(up) || up.Completed || !slices.Contains(up.Options.First, t.Self.ID):
		case up.Phase == model.PhaseFailed:
			halted = append(halted, patch.PatchID(up))
		default:
			rolling = append(rolling, patch.PatchID(up))
		}
	}
	slices.Sort(rolling) // the oldest first, since an urgent patch may have first hosts too
	slices.Sort(halted)
	slices.Reverse(halted)
	l := host.Lineage{Patch: patch.PatchID(t.Upgrade), Baking: append(rolling, halted...)}
	return step.FinalIfRefused(t.System.KeepAs(ctx, t.patchID(), l))
}

// mayReinstall reports whether the turn's patch has begun to install with a way back, and may be at fault.
func (t *turn) mayReinstall() bool {
	byHand := t.Journal.Verdict != nil && t.Journal.Verdict.ByHand
	return !t.order.Undo && !byHand && t.needs.WayBack != nil && !t.needs.WayBack.Begun.IsZero()
}

func (t *turn) leftKernel() bool { return t.work.Undo != nil && t.work.Undo.FailedKernel != "" }

// newUndo returns the first state of the undo, or nil if the turn has none. A run that is an undo can only go forward.
func (t *turn) newUndo(ctx context.Context) (*journal.Undo, error) {
	u := &journal.Undo{Stage: journal.UndoPlanning, Changed: t.needs.Changed}
	if t.order.Undo && len(u.Changed) > 0 {
		if err := t.noteIll(ctx); err != nil {
			return nil, err
		}
		u.Forward = t.harmful(ctx, func(name string) bool { return !slices.Contains(t.Journal.Down, name) })
	}
	if t.Journal.Verdict != nil && !t.Alone(ctx) { // a host that is cut off has only one reboot
		u.Scope = journal.UndoSuspects
	}
	if len(u.Forward) == 0 && !t.mayReinstall() && !t.leftKernel() {
		return nil, ctx.Err()
	}
	return u, ctx.Err()
}

// takeBack advances the undo to its end. It returns no failure: the result is in the journal.
func (t *turn) takeBack(ctx context.Context) error {
	err := t.look(ctx)
	t.failTrial()
	if err == nil {
		err = t.judge(ctx)
	}
	if step.Retryable(err) {
		return err
	}
	if t.Journal.Undo == nil {
		u, err := t.newUndo(ctx)
		if err != nil || u == nil {
			return err
		}
		t.Journal.Undo = u
		t.Journal.Drained = nil // the turn may have failed after its undrain
		t.Journal.Remedy = ""
	}
	t.work.Failure = t.Journal.Failure
	t.Options.Ignore = append(slices.Clone(t.Options.Ignore), model.IgnoreUnhealthy) // a broken instance may have to be killed
	for u := t.Journal.Undo; u.Stage != journal.UndoEnded; {
		next, err := t.undoStep(ctx, u)
		switch {
		case step.Retryable(err) || ctx.Err() != nil:
			return cmp.Or(ctx.Err(), err)
		case err == nil:
			u.Stage = next
		case u.Stage == journal.UndoPlanning || u.Stage == journal.UndoStopping:
			t.decline(u, err)
		default:
			if err := t.afterFailedRound(ctx, u, err); err != nil {
				return err
			}
		}
		if err := crash.Point("host-undo-"+string(u.Stage), t.Save); err != nil {
			return err
		}
	}
	return nil
}

// decline gives up a round before its reinstallation. The host still leaves a failed kernel.
func (t *turn) decline(u *journal.Undo, cause error) {
	u.Declined = cause.Error()
	u.Planned = 0
	u.Scope = journal.UndoAll
	u.Stage = journal.UndoEnded
	if u.Failure == "" && t.leftKernel() {
		u.Stage = journal.UndoProving
	}
}

func (t *turn) undoStep(ctx context.Context, u *journal.Undo) (next journal.UndoStage, err error) {
	switch u.Stage {
	case journal.UndoPlanning:
		promising, err := t.planRound(ctx, u)
		switch {
		case u.Planned > 0:
			return journal.UndoStopping, err
		case promising:
			return journal.UndoProving, err
		}
		return journal.UndoEnded, err
	case journal.UndoStopping:
		note := "undoes " + model.Counted(u.Planned, "package")
		if len(u.Forward) > 0 {
			note = "installs " + model.Counted(u.Planned, "update") + " again"
		}
		if err := t.recordUndoing(ctx, note+", because "+cmp.Or(u.Failure, t.Journal.Failure)); err != nil {
			return "", err
		}
		return journal.UndoReinstalling, t.stopForUndo(ctx)
	case journal.UndoReinstalling:
		return journal.UndoProving, t.reinstall(ctx)
	}
	t.noteRound(u)
	if err := t.leaveTrial(ctx); err != nil {
		return "", err
	}
	if err := t.rebootIfCutOff(ctx); err != nil {
		return "", err
	}
	u.Result = model.Undone
	return journal.UndoEnded, t.proveUndo(ctx)
}

// recordUndoing fails only if the host has lost its turn. The update may have cut it off from the other members.
func (t *turn) recordUndoing(ctx context.Context, note string) error {
	if t.Alone(ctx) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if err := t.record(ctx, model.HostUndoing, note); errors.Is(err, fsm.ErrConflict) {
		return err
	} else if err != nil {
		t.Log.Warn("could not record the start of the undo", "error", err)
	}
	return nil
}

// stopForUndo stops the services that the reinstallation affects. Only a healthy one needs the gate: the update may
// have harmed the peers of the others. The check commands do not run, since they would judge the new versions.
func (t *turn) stopForUndo(ctx context.Context) error {
	if err := t.look(ctx); err != nil || t.needs.Installing {
		return err
	}
	all, _, err := t.Monitor.ProbeAll(ctx)
	if step.Retryable(err) {
		return err
	}
	healthy := func(service string) bool { return all[service].Healthy }
	names := t.affected()
	if t.needs.Pending {
		names = slices.Concat(names, t.Journal.Restarted, lists.Without(t.needs.Services, healthy))
	}
	names, err = t.shieldUndo(ctx, t.needs.WithDependents(names), healthy)
	if err != nil {
		return err
	}
	out := agent.Scope{Services: names}
	for range 2 { // a drain may take minutes
		if slices.ContainsFunc(out.Services, healthy) {
			if err := t.AwaitGate(ctx, out); err != nil {
				return err
			}
		}
		if err := t.TakeOut(ctx, out); err != nil {
			return err
		}
	}
	if err := t.AfterHandOver(ctx); err != nil {
		return err
	}
	return t.Stop(ctx, out.Services)
}

// reinstall also stops the services that a boot has started before the package manager, or a maintainer script too early.
func (t *turn) reinstall(ctx context.Context) error {
	if err := t.stopForUndo(ctx); err != nil {
		return err
	}
	if err := t.awaitInstallation(ctx, func() error { return nil }); err != nil {
		return err
	}
	return t.stopForUndo(ctx)
}

// proveUndo judges the host as after any work, and undrains it.
func (t *turn) proveUndo(ctx context.Context) error {
	if err := t.Start(ctx); err != nil {
		return err
	}
	if _, err := t.AwaitHealthy(ctx, false); err != nil {
		return err
	}
	if _, err := t.awaitBaseline(ctx, false); err != nil {
		return err
	}
	return t.BringBack(ctx, false)
}

// noteUndo adds the undo to the result of a failed turn.
func (t *turn) noteUndo() {
	j := t.Journal.Undo
	if t.order.Undo && t.work.Undo != nil && (len(t.work.Packages) > 0 || t.work.Stage != "") {
		t.work.Undo.Result = model.UndoFailed
	}
	if j == nil {
		return
	}
	u := *cmp.Or(t.work.Undo, &model.HostUndo{})
	u.Result = j.Result
	u.Reverted = j.Reverted
	t.work.Undo = &u
	t.work.Packages = j.Changed
	if t.order.Undo {
		u.Result = model.UndoFailed
		t.work.Packages = named(j.Changed, without(system.NamesOf(j.Changed), j.Returned))
	}
}
