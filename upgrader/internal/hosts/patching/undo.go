package patching

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/agent/executor"
	"github.com/theseusd/theseus/upgrader/internal/agent/journal"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/internal/hosts/baseline"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file takes the work of a failed turn back, on a host that has kept the old versions.

// installation returns the ID of the turn's patch, or of its undo once that is planned.
func (t *turn) installation() string {
	if u := t.Journal.Undo; u != nil && u.Planned > 0 {
		return patchID(t.Upgrade) + host.UndoSuffix
	}
	return patchID(t.Upgrade)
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

// renewWayBack keeps the old versions again if the host's packages have changed since the checks.
func (t *turn) renewWayBack(ctx context.Context) error {
	if back := t.needs.WayBack; back == nil || !back.Outdated {
		return nil
	}
	_, err := t.freeze(ctx, patchID(t.Upgrade), t.order)
	return err
}

func (t *turn) freeze(ctx context.Context, id string, order model.HostRun) (host.Frozen, error) {
	keep, err := t.agent.openPatches()
	if err != nil {
		return host.Frozen{}, err
	}
	f, err := t.System.Freeze(ctx, id, local.AppendMissing(keep, patchID(t.Upgrade)), order)
	return f, step.FinalIfRefused(err)
}

// hasOldVersions reports whether the turn's patch has begun to install with a way back.
func (t *turn) hasOldVersions() bool {
	return !t.order.Undo && t.needs.WayBack != nil && !t.needs.WayBack.Begun.IsZero()
}

func (t *turn) leftKernel() bool { return t.work.Undo != nil && t.work.Undo.FailedKernel != "" }

func (t *turn) canUndo() bool { return t.hasOldVersions() || t.leftKernel() }

// takeBack advances the undo to its end. It returns no failure: the result is in the journal.
func (t *turn) takeBack(ctx context.Context) error {
	if err := t.look(ctx); step.Retryable(err) {
		return err
	}
	t.failTrial()
	if t.Journal.Undo == nil {
		if !t.canUndo() {
			return nil
		}
		t.Journal.Undo = &journal.Undo{Stage: journal.UndoPlanning, Changed: t.needs.Changed}
		t.Journal.Drained = nil // the turn may have failed after its undrain
		t.Journal.Failure = strings.TrimSuffix(t.Journal.Failure, "; "+baseline.LossRemedy)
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
			*u = journal.Undo{Stage: journal.UndoProving, Changed: u.Changed, Declined: err.Error()}
		default:
			u.Stage = journal.UndoEnded
			u.Result = model.UndoFailed
			u.Failure = err.Error()
		}
		if err := crash.Point("host-undo-"+string(u.Stage), t.Save); err != nil {
			return err
		}
	}
	return nil
}

func (t *turn) undoStep(ctx context.Context, u *journal.Undo) (next journal.UndoStage, err error) {
	switch u.Stage {
	case journal.UndoPlanning:
		if u.Planned, err = t.planUndo(ctx); u.Planned == 0 {
			return journal.UndoProving, err
		}
		return journal.UndoStopping, err
	case journal.UndoStopping:
		if err := t.recordUndoing(ctx, "undoes "+model.Counted(u.Planned, "package")+", because "+t.Journal.Failure); err != nil {
			return "", err
		}
		return journal.UndoReinstalling, t.stopForUndo(ctx)
	case journal.UndoReinstalling:
		return journal.UndoProving, t.reinstall(ctx)
	}
	if u.Planned == 0 && !t.leftKernel() {
		return journal.UndoEnded, nil
	}
	if err := t.leaveTrial(ctx); err != nil {
		return "", err
	}
	u.Result = model.Undone
	return journal.UndoEnded, t.proveUndo(ctx)
}

// planUndo returns the number of packages that can go back.
func (t *turn) planUndo(ctx context.Context) (int, error) {
	if !t.hasOldVersions() {
		return 0, nil
	}
	var f host.Frozen
	err := t.Await(ctx, t.Options.Deadline, "the package manager", func() (final bool, err error) {
		f, err = t.freeze(ctx, patchID(t.Upgrade)+host.UndoSuffix, model.HostRun{Patch: true, Undo: true})
		if model.KindOf(err) == model.Conflict {
			return false, step.Failure(ledger.Brief(err))
		}
		return true, err
	})
	return len(f.Packages), err
}

// recordUndoing fails only if the host has lost its turn. The update may have cut it off from the other members.
func (t *turn) recordUndoing(ctx context.Context, note string) error {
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
		names = slices.Concat(names, t.Journal.Restarted, slices.DeleteFunc(slices.Clone(t.needs.Services), healthy))
	}
	out := executor.Scope{Services: t.needs.WithDependents(names)}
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

// noteUndo adds the undo to the result of a failed turn, and describes it.
func (t *turn) noteUndo() string {
	j := t.Journal.Undo
	if t.order.Undo && t.work.Undo != nil && (len(t.work.Packages) > 0 || t.work.Stage != "") {
		t.work.Undo.Result = model.UndoFailed
	}
	if j == nil {
		return ""
	}
	u := *cmp.Or(t.work.Undo, &model.HostUndo{})
	u.Result = j.Result
	u.Reverted = nil
	if j.Planned > 0 {
		for _, one := range t.needs.Changed {
			u.Reverted = append(u.Reverted, one.Name)
		}
	}
	t.work.Undo = &u
	t.work.Packages = j.Changed
	parts := hostrun.UndoNotes(t.work)
	if j.Declined != "" {
		parts = append(parts, "no package was undone: "+j.Declined)
	}
	switch j.Result {
	case model.Undone:
		parts = append(parts, "the host is healthy again")
		if len(t.work.Warnings) > 0 {
			parts = append(parts, "warning: "+natural.List(t.work.Warnings, 3))
		}
	case model.UndoFailed:
		parts = append(parts, "the undo has failed: "+j.Failure)
		if back := t.needs.WayBack; back != nil && back.ConfigNote != "" {
			parts = append(parts, back.ConfigNote)
		}
	}
	return strings.TrimSuffix("; "+strings.Join(parts, "; "), "; ")
}
