package agent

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
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file takes the work of a failed turn back, on a host that has kept the old versions.

// undoJournal is the state of that undo. Its stage only advances, so a turn is undone at most once.
type undoJournal struct {
	Stage    undoStage             `json:"stage"`
	Changed  []model.PackageChange `json:"changed,omitempty"`  // by the patch
	Planned  int                   `json:"planned,omitempty"`  // the number of packages that go back
	Declined string                `json:"declined,omitempty"` // why their reinstallation has not begun
	Result   model.UndoResult      `json:"result,omitempty"`
	Failure  string                `json:"failure,omitempty"` // only with model.UndoFailed
}

type undoStage string

const (
	undoPlanning     undoStage = "planning"
	undoStopping     undoStage = "stopping"
	undoReinstalling undoStage = "reinstalling"
	undoProving      undoStage = "proving"
	undoEnded        undoStage = "ended"
)

// installation returns the ID of the turn's patch, or of its undo once that is planned.
func (t *hostTurn) installation() string {
	if u := t.journal.Undo; u != nil && u.Planned > 0 {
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
func (t *hostTurn) renewWayBack(ctx context.Context) error {
	if back := t.needs.WayBack; back == nil || !back.Outdated {
		return nil
	}
	_, err := t.freeze(ctx, patchID(t.Upgrade), t.order)
	return err
}

func (t *hostTurn) freeze(ctx context.Context, id string, order model.HostRun) (host.Frozen, error) {
	keep, err := t.openPatches()
	if err != nil {
		return host.Frozen{}, err
	}
	f, err := t.System.Freeze(ctx, id, appendMissing(keep, patchID(t.Upgrade)), order)
	return f, finalIfRefused(err)
}

// hasOldVersions reports whether the turn's patch has begun to install with a way back.
func (t *hostTurn) hasOldVersions() bool {
	return !t.order.Undo && t.needs.WayBack != nil && !t.needs.WayBack.Begun.IsZero()
}

func (t *hostTurn) leftKernel() bool { return t.work.Undo != nil && t.work.Undo.FailedKernel != "" }

func (t *hostTurn) canUndo() bool { return t.hasOldVersions() || t.leftKernel() }

// takeBack advances the undo to its end. It returns no failure: the result is in the journal.
func (t *hostTurn) takeBack(ctx context.Context) error {
	if err := t.look(ctx); retryable(err) {
		return err
	}
	t.failTrial()
	if t.journal.Undo == nil {
		if !t.canUndo() {
			return nil
		}
		t.journal.Undo = &undoJournal{Stage: undoPlanning, Changed: t.needs.Changed}
		t.journal.Drained = nil // the turn may have failed after its undrain
		t.journal.Failure = strings.TrimSuffix(t.journal.Failure, "; "+lossRemedy)
	}
	t.work.Failure = t.journal.Failure
	t.options.Ignore = append(slices.Clone(t.options.Ignore), model.IgnoreUnhealthy) // a broken instance may have to be killed
	for u := t.journal.Undo; u.Stage != undoEnded; {
		next, err := t.undoStep(ctx, u)
		switch {
		case retryable(err) || ctx.Err() != nil:
			return cmp.Or(ctx.Err(), err)
		case err == nil:
			u.Stage = next
		case u.Stage == undoPlanning || u.Stage == undoStopping:
			*u = undoJournal{Stage: undoProving, Changed: u.Changed, Declined: err.Error()}
		default:
			u.Stage = undoEnded
			u.Result = model.UndoFailed
			u.Failure = err.Error()
		}
		if err := crash.Point("host-undo-"+string(u.Stage), t.save); err != nil {
			return err
		}
	}
	return nil
}

func (t *hostTurn) undoStep(ctx context.Context, u *undoJournal) (next undoStage, err error) {
	switch u.Stage {
	case undoPlanning:
		if u.Planned, err = t.planUndo(ctx); u.Planned == 0 {
			return undoProving, err
		}
		return undoStopping, err
	case undoStopping:
		if err := t.recordUndoing(ctx, "undoes "+model.Counted(u.Planned, "package")+", because "+t.journal.Failure); err != nil {
			return "", err
		}
		return undoReinstalling, t.stopForUndo(ctx)
	case undoReinstalling:
		return undoProving, t.reinstall(ctx)
	}
	if u.Planned == 0 && !t.leftKernel() {
		return undoEnded, nil
	}
	if err := t.leaveTrial(ctx); err != nil {
		return "", err
	}
	u.Result = model.Undone
	return undoEnded, t.proveUndo(ctx)
}

// planUndo returns the number of packages that can go back.
func (t *hostTurn) planUndo(ctx context.Context) (int, error) {
	if !t.hasOldVersions() {
		return 0, nil
	}
	var f host.Frozen
	err := t.await(ctx, t.options.Deadline, "the package manager", func() (final bool, err error) {
		f, err = t.freeze(ctx, patchID(t.Upgrade)+host.UndoSuffix, model.HostRun{Patch: true, Undo: true})
		if model.KindOf(err) == model.Conflict {
			return false, failure(ledger.Brief(err))
		}
		return true, err
	})
	return len(f.Packages), err
}

// recordUndoing fails only if the host has lost its turn. The update may have cut it off from the other members.
func (t *hostTurn) recordUndoing(ctx context.Context, note string) error {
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
func (t *hostTurn) stopForUndo(ctx context.Context) error {
	if err := t.look(ctx); err != nil || t.needs.Installing {
		return err
	}
	all, _, err := t.probeAll(ctx)
	if retryable(err) {
		return err
	}
	healthy := func(service string) bool { return all[service].Healthy }
	names := t.affected()
	if t.needs.Pending {
		names = slices.Concat(names, t.journal.Restarted, slices.DeleteFunc(slices.Clone(t.needs.Services), healthy))
	}
	out := scope{services: t.needs.WithDependents(names)}
	for range 2 { // a drain may take minutes
		if slices.ContainsFunc(out.services, healthy) {
			if err := t.awaitGate(ctx, out); err != nil {
				return err
			}
		}
		if err := t.takeOut(ctx, out); err != nil {
			return err
		}
	}
	if err := t.afterHandOver(ctx); err != nil {
		return err
	}
	return t.stop(ctx, out.services)
}

// reinstall also stops the services that a boot has started before the package manager, or a maintainer script too early.
func (t *hostTurn) reinstall(ctx context.Context) error {
	if err := t.stopForUndo(ctx); err != nil {
		return err
	}
	if err := t.awaitInstallation(ctx, func() error { return nil }); err != nil {
		return err
	}
	return t.stopForUndo(ctx)
}

// proveUndo judges the host as after any work, and undrains it.
func (t *hostTurn) proveUndo(ctx context.Context) error {
	if err := t.start(ctx); err != nil {
		return err
	}
	if _, err := t.awaitHealthy(ctx, false); err != nil {
		return err
	}
	if _, err := t.awaitBaseline(ctx, false); err != nil {
		return err
	}
	return t.bringBack(ctx, false)
}

// noteUndo adds the undo to the result of a failed turn, and describes it.
func (t *hostTurn) noteUndo() string {
	j := t.journal.Undo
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
