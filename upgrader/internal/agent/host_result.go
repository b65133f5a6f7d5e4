package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// This file ends the turn of a host: its result, its probation, and its failure.

func (t *hostTurn) result(ctx context.Context) (string, error) {
	_, err := t.awaitBaseline(ctx, false)
	if err == nil {
		err = t.checkResult(ctx)
	}
	return hostrun.Describe(t.work), err
}

// checkResult records what the turn has done. It fails if the host still needs a reboot after its reboot, or
// a service is known to run a replaced file.
func (t *hostTurn) checkResult(ctx context.Context) error {
	if err := t.look(ctx); err != nil {
		return err
	}
	t.noteResult()
	if t.work.Reboot && t.needs.Reboot == model.NeedYes {
		return failure("it still needs a reboot after its reboot (" + t.needs.RebootReason + "): check its boot loader")
	}
	if missed := t.needs.MissedKernel; t.work.Reboot && missed != "" && missed != t.journal.MissedKernel {
		return failure(missed)
	}
	for _, service := range slices.Sorted(maps.Keys(t.needs.Replaced)) {
		accepted := slices.Contains(t.needs.Doubtful, service) || slices.Contains(t.options.Ignore, pass.FindingUnit)
		if t.order.Patch && !t.work.Reboot && !accepted { // no process survives a reboot
			return failure(fmt.Sprintf("%s still runs the replaced file %s: restart it by hand, and check that its stop ends all of its processes; "+
				"or accept that with --ignore unit", service, t.needs.Replaced[service]))
		}
	}
	if err := t.checkUntouched(ctx); err != nil {
		return err
	}
	return t.record(ctx, "", "")
}

// noteResult overwrites the planned work with the work that was done.
func (t *hostTurn) noteResult() {
	w := &t.work
	w.Packages = t.needs.Changed
	w.Undo = withWayBack(w.Undo, t.order, t.needs)
	w.Restart = t.journal.Restarted
	w.Others = t.journal.Others
	w.Reboot = t.rebooted() || t.row.Step == model.StepProbation && w.Reboot
	w.After = t.needs.Boot
	w.Stale = staleAfter(t.needs, nil)
	w.Warnings = appendMissing(w.Warnings, t.needs.Warnings...)
	w.NeedsReboot = ""
	if !w.Reboot {
		w.NeedsReboot = describeRebootNeed(t.needs)
	}
}

// fixesOf returns the planned fixes without the packages that w no longer has, as after a failed installation.
func fixesOf(w model.HostWork) (fixes []model.Fixes) {
	has := map[string]bool{}
	for _, one := range w.Packages {
		has[one.Name] = true
	}
	for _, f := range w.Fixes {
		f.Packages = slices.DeleteFunc(slices.Clone(f.Packages), func(name string) bool { return !has[name] })
		if len(f.Packages) > 0 {
			fixes = append(fixes, f)
		}
	}
	return fixes
}

// describeRebootNeed returns "" only if the host is known to need no reboot.
func describeRebootNeed(n host.Needs) string {
	switch n.Reboot {
	case model.NeedYes:
		return "needs a reboot (" + n.RebootReason + ")"
	case model.NeedUnknown:
		return "may need a reboot (" + n.RebootReason + ")"
	}
	return ""
}

func (t *hostTurn) healthWait(ctx context.Context) (limit time.Duration, err error) {
	services, err := t.Host.Services(ctx)
	for _, s := range services {
		limit = max(limit, s.Timeout)
	}
	return cmp.Or(healthWaitOf(t.options), limit), err
}

func (t *hostTurn) observe(ctx context.Context, _ bool) (observation, error) {
	all, bad, err := t.probeAll(ctx)
	if err != nil {
		return observation{reading: bad}, err
	}
	return observation{running: all}, nil
}

func (t *hostTurn) beforeProbation(ctx context.Context, newProcess bool) error {
	if !newProcess {
		return nil
	}
	if t.journal.Trial != nil {
		if err := t.look(ctx); err != nil {
			return err
		}
		if err := t.checkTrial(); err != nil {
			return err
		}
	}
	if err := t.oweAfterStart(ctx); err != nil {
		return err
	}
	return t.start(ctx)
}

// approve compares the host with its baseline.
func (t *hostTurn) approve(ctx context.Context, undrained bool) error {
	if !undrained && (t.options.Probation == 0 || len(t.work.Restart) == 0) {
		return nil
	}
	warnings, err := t.awaitBaseline(ctx, undrained)
	if err != nil || !undrained {
		return err
	}
	if len(warnings) > 0 {
		t.work.Warnings = appendMissing(t.work.Warnings, warnings...)
		if err := t.record(ctx, "", "warning: "+strings.Join(warnings, ", ")); err != nil {
			return err
		}
	}
	if err := t.acceptKernel(ctx); err != nil {
		return err
	}
	return t.markPassed()
}

func (t *hostTurn) failed() error { return failureOf(t.journal.Failure) }

// undo takes the work back if the host can. In any case it starts the stopped services, which stay drained until they are healthy.
func (t *hostTurn) undo(ctx context.Context, cause error) error {
	if t.journal.Failure == "" {
		t.journal.Failure = cause.Error()
		t.Log.Warn("the turn of this host has failed", "reason", cause)
		if err := crash.Point("host-fail", t.save); err != nil {
			return err
		}
	}
	if err := t.takeBack(ctx); err != nil {
		return err
	}
	reason, stopped := t.journal.Failure, len(t.journal.Stopped) > 0
	if err := t.start(ctx); retryable(err) {
		return err
	} else if err != nil && stopped {
		reason += "; then " + err.Error()
	}
	switch err := t.look(ctx); {
	case retryable(err):
		return err
	case err == nil:
		t.noteResult()
		undone := t.noteUndo()
		if err := t.record(ctx, "", ""); err != nil {
			return err
		}
		if len(t.journal.OldFiles) > 0 {
			reason += "; other units were restarted for a new " + natural.List(t.journal.OldFiles, hostrun.Few)
		}
		reason += describeChanges(t.order, t.work.Packages) + undone
	}
	return ending{to: model.StepFailed, reason: reason}
}

func describeChanges(order model.HostRun, changes []model.PackageChange) string {
	var all []string
	for _, p := range changes {
		all = append(all, fmt.Sprintf("%s %s -> %s", p.Name, cmp.Or(p.From, "(new)"), p.To))
	}
	switch {
	case len(all) > 0:
		return "; changed packages: " + hostrun.NamedOrCounted(all)
	case order.Patch:
		return "; no package was changed"
	}
	return ""
}
