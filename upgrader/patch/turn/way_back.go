package turn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// This file keeps a run from going on with less protection than its plan has shown.
//
// A host stores its answer to a dry run, which is the plan that an operator confirms. The checks of the run carry the ways
// back of that answer into the record. The turn compares the record with the host, and waits while a way back is missing.

// shownFor is how long a dry run counts as the plan of a run with the same order.
const shownFor = 24 * time.Hour

const whyUndoOff = "undo is off in " + system.ConfigFile

// shownPlan is a host's answer to a dry run.
type shownPlan struct {
	Work model.HostWork `json:"work"`
	At   time.Time      `json:"at"`
}

func (a *Agent) shownPath() string { return filepath.Join(a.DataDir, "host-plans.json") }

// readShown returns the last dry runs that still count, by orderKey.
func (a *Agent) readShown() (map[string]shownPlan, error) {
	stored, err := journal.Read[map[string]shownPlan](a.shownPath(), "take the last dry runs as void")
	current := map[string]shownPlan{}
	for key, plan := range stored {
		if time.Since(plan.At) <= shownFor {
			current[key] = plan
		}
	}
	return current, err
}

// orderKey identifies the options that decide a host's work.
func orderKey(order model.HostRun) string {
	return fmt.Sprint(order.Patch, order.Undo, order.Security, order.Offline, order.Reboot, order.Packages)
}

// dryRun returns this host's plan, and stores it.
func (a *Agent) dryRun(ctx context.Context, q planRequest) (hostPlan, error) {
	p, err := a.plan(ctx, "", q)
	if err != nil {
		return p, err
	}
	a.shownMu.Lock()
	defer a.shownMu.Unlock()
	shown, err := a.readShown()
	if err != nil {
		return p, err
	}
	shown[orderKey(q.HostRun)] = shownPlan{Work: model.HostWork{Packages: p.Packages, Undo: p.Undo}, At: time.Now()}
	if err := journal.Write(a.shownPath(), shown); err != nil {
		return p, fmt.Errorf("store the plan: %w", err)
	}
	return p, nil
}

// asShown returns a run's work with the ways back that its dry run has shown, even if they are gone. Nobody confirms the run of
// a schedule, so its own checks are its plan.
func (a *Agent) asShown(order model.HostRun, w model.HostWork) (model.HostWork, error) {
	if order.Scheduled != nil || order.Undo {
		return w, nil
	}
	all, err := a.readShown()
	shown := all[orderKey(order)].Work
	if err != nil || shown.Undo == nil {
		return w, err
	}
	undoable := patch.Undoable(shown)
	var promised []string
	for _, one := range w.Packages {
		if slices.ContainsFunc(undoable, func(old model.PackageChange) bool { return old.Name == one.Name && old.To == one.To }) {
			promised = append(promised, one.Name)
		}
	}
	lacksFallback := w.Undo == nil || w.Undo.NoFallback != ""
	bootsKernel := w.Reboot || system.HasKernel(w.Packages)
	owesFallback := shown.Undo.Fallback != "" && lacksFallback && bootsKernel
	if len(promised) == 0 && !owesFallback {
		return w, nil
	}
	undo := *cmp.Or(w.Undo, &model.HostUndo{Stays: allStay(w.Packages)})
	undo.Stays = narrowStays(undo.Stays, func(name string) bool { return !slices.Contains(promised, name) })
	if owesFallback {
		undo.Fallback = w.Before.Kernel
		undo.NoFallback = ""
	}
	w.Undo = &undo
	return w, nil
}

// allStay describes the packages of a host that keeps no old versions.
func allStay(changes []model.PackageChange) []model.Staying {
	if len(changes) == 0 {
		return nil
	}
	return []model.Staying{{Packages: system.NamesOf(changes), Why: whyUndoOff}}
}

// narrowStays returns the part of stays that is about the wanted packages.
func narrowStays(stays []model.Staying, wanted func(name string) bool) (narrowed []model.Staying) {
	for _, s := range stays {
		var names []string
		for _, name := range s.Packages {
			if wanted(name) {
				names = append(names, name)
			}
		}
		if len(names) > 0 {
			narrowed = append(narrowed, model.Staying{Packages: names, Why: s.Why})
		}
	}
	return narrowed
}

// staysOf returns the changes that a host could not take back.
func staysOf(n host.Needs, changes []model.PackageChange) []model.Staying {
	if n.WayBack == nil {
		return allStay(changes)
	}
	return n.WayBack.Stays
}

// lostPackages describes the packages that can go back by the plan, and no longer by the turn's last look at the host.
func (t *turn) lostPackages() []string {
	if !t.needs.Pending || t.needs.Installing || t.order.Undo {
		return nil
	}
	planned := system.NamesOf(patch.Undoable(t.work))
	return patch.StayNotes(narrowStays(staysOf(t.needs, t.work.Packages), func(name string) bool { return slices.Contains(planned, name) }))
}

// whyNoFallback says why the fallback kernel of the plan is gone, or returns "".
func (t *turn) whyNoFallback(ctx context.Context) (string, error) {
	trial := t.needs.Trial
	if t.work.Undo == nil || t.work.Undo.Fallback == "" || trial.Stage != boot.Unpinned {
		return "", nil
	}
	if t.needs.Pending && !trial.Wanted && !trial.Allowed {
		return system.ConfigFile + " allows no trial boot", nil
	}
	now := t.work
	now.Undo = &model.HostUndo{}
	err := t.agent.planFallback(ctx, &now, t.needs)
	return now.Undo.NoFallback, step.FinalIfRefused(err)
}

// lostWayBack is the error of a host that has less protection than its plan has shown.
type lostWayBack struct {
	host, run string
	what      string // the missing ways back, with their reasons
}

func (e lostWayBack) Error() string {
	return fmt.Sprintf("%s waits, and nothing has stopped there: a way back that the plan showed is lost. "+
		"Stop the run, remove the cause and start again, or go on with `theseus run resume %s --ignore %s`. Cause: %s",
		e.host, target.Short(e.run), patch.FindingUndo, e.what)
}

// awaitWayBack is checkWayBack before the claim. It records the wait, which calls an operator, and also its end.
func (t *turn) awaitWayBack(ctx context.Context) error {
	err := t.checkWayBack(ctx)
	wasLost := t.work.Wait != nil && t.work.Wait.Cause == model.WaitWayBack
	regained := wasLost && err == nil
	if regained || errors.As(err, new(lostWayBack)) {
		return t.noteHeld(ctx, err)
	}
	return err
}

// checkWayBack returns a lostWayBack unless the host has all ways back of its plan, or the run accepts their loss.
func (t *turn) checkWayBack(ctx context.Context) error {
	if err := t.renewWayBack(ctx); err != nil {
		return err
	}
	lost := t.lostPackages()
	noFallback, err := t.whyNoFallback(ctx)
	if err != nil {
		return err
	}
	if noFallback != "" {
		lost = append(lost, "no fallback kernel: "+noFallback)
	}
	if len(lost) == 0 {
		return nil
	}
	if !slices.Contains(t.Options.Ignore, patch.FindingUndo) {
		return lostWayBack{host: t.Self.Name, run: t.Upgrade.ID, what: strings.Join(lost, "; ")}
	}
	undo := undoOf(&t.work) // the turn must record the protection that it really has
	undo.Stays = staysOf(t.needs, t.work.Packages)
	if noFallback != "" {
		undo.Fallback = ""
		undo.NoFallback = noFallback
	}
	return nil
}

// Admit gives the turn back if a way back was lost since Ready, which may have been long ago.
func (t *turn) Admit(ctx context.Context, out agent.Scope) error {
	if len(t.Journal.Drained) == 0 {
		err := t.checkWayBack(ctx)
		if errors.As(err, new(lostWayBack)) {
			return step.Failure(err.Error())
		}
		if err != nil {
			return err
		}
	}
	return t.BaseJob.Admit(ctx, out)
}

// confirmWayBack is the last check, while another package manager delays the installation. It fails the turn, since a
// host must not wait with its services stopped.
func (t *turn) confirmWayBack(ctx context.Context) error {
	if t.work.Undo == nil || slices.Contains(t.Options.Ignore, patch.FindingUndo) {
		return nil
	}
	if err := t.look(ctx); err != nil {
		return err
	}
	if lost := t.lostPackages(); len(lost) > 0 {
		return step.Failure("nothing was installed, because a way back that the plan showed is lost: " + strings.Join(lost, "; ") +
			"; start the patch again")
	}
	return nil
}
