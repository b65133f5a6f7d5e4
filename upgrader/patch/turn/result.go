package turn

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// This file ends the turn of a host: its result, its probation, and its failure.

func (t *turn) Result(ctx context.Context) (string, error) {
	_, err := t.awaitBaseline(ctx, false)
	if err == nil {
		err = t.checkResult(ctx)
	}
	return patch.Describe(t.work), err
}

// checkResult records what the turn has done. It fails if the host still needs a reboot after its reboot, or
// a service is known to run a replaced file.
func (t *turn) checkResult(ctx context.Context) error {
	if err := t.look(ctx); err != nil {
		return err
	}
	t.noteResult()
	if t.work.Reboot && t.needs.Reboot == model.NeedYes {
		return step.Failure("it still needs a reboot after its reboot (" + t.needs.RebootReason + "): check its boot loader")
	}
	if missed := t.needs.MissedKernel; t.work.Reboot && missed != "" && missed != t.Journal.MissedKernel {
		return step.Failure(missed)
	}
	for _, name := range slices.Sorted(maps.Keys(t.needs.Replaced)) {
		accepted := slices.Contains(t.needs.Doubtful, name) || slices.Contains(t.Options.Ignore, service.FindingUnit)
		if t.order.Patch && !t.work.Reboot && !accepted { // no process survives a reboot
			return step.Failure(fmt.Sprintf("%s still runs the replaced file %s: restart it by hand, "+
				"and check that its stop ends all of its processes; or accept that with --ignore unit", name, t.needs.Replaced[name]))
		}
	}
	if err := t.checkUntouched(ctx); err != nil {
		return err
	}
	return t.record(ctx, "", "")
}

// noteResult overwrites the planned work with the work that was done.
func (t *turn) noteResult() {
	w := &t.work
	w.Packages = t.needs.Changed
	w.LeftOut = local.AppendMissing(w.LeftOut, t.needs.Blocked...)
	if !narrowed(t.order) {
		w.Withheld = local.AppendMissing(w.Withheld, without(t.needs.Withheld, merelyLeftOut(*w))...)
	}
	w.Undo = withWayBack(w.Undo, t.order, t.needs)
	w.Restart = t.Journal.Restarted
	w.Others = t.Journal.Others
	w.Reboot = t.rebooted() || t.Row.Step == model.StepProbation && w.Reboot
	w.After = t.needs.Boot
	w.Stale = staleAfter(t.needs, nil)
	w.Warnings = local.AppendMissing(w.Warnings, slices.Concat(t.needs.Warnings, t.Journal.Warnings)...)
	w.Unplanned = local.AppendMissing(w.Unplanned, t.needs.Unstopped...)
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
		f.Packages = lists.Without(f.Packages, func(name string) bool { return !has[name] })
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

func (t *turn) BeforeProbation(ctx context.Context, newProcess bool) error {
	if newProcess && t.Journal.Trial != nil {
		if err := t.look(ctx); err != nil {
			return err
		}
		if err := t.checkTrial(); err != nil {
			return err
		}
	}
	return t.BaseJob.BeforeProbation(ctx, newProcess)
}

// Approve compares the host with its baseline.
func (t *turn) Approve(ctx context.Context, undrained bool) error {
	if !undrained && (t.Options.Probation == 0 || len(t.work.Restart) == 0) {
		return nil
	}
	warnings, err := t.awaitBaseline(ctx, undrained)
	if err != nil || !undrained {
		return err
	}
	if len(warnings) > 0 {
		t.work.Warnings = local.AppendMissing(t.work.Warnings, warnings...)
		if err := t.record(ctx, "", "warning: "+strings.Join(warnings, ", ")); err != nil {
			return err
		}
	}
	if err := t.acceptKernel(ctx); err != nil {
		return err
	}
	if err := t.markPassed(ctx); err != nil || t.order.Undo {
		return err
	}
	received := t.work.Packages
	if t.Journal.Undo != nil { // the turn itself has gone back, and no other tool
		received = nil
	}
	return t.agent.proofs.LookIfFirst(ctx, t.Upgrade.ID, received...) // before the clock of the bake starts
}

// Undo takes the work back if the host can. In any case it starts the stopped services, which stay drained until they are healthy.
func (t *turn) Undo(ctx context.Context, cause error) error {
	cause = t.explainFailure(ctx, cause)
	if step.Retryable(cause) {
		return cause
	}
	if err := t.SaveFailure(cause); err != nil {
		return err
	}
	if err := t.takeBack(ctx); err != nil {
		return err
	}
	end := t.FailedEnding()
	stopped := len(t.Journal.Stopped) > 0
	if err := t.Start(ctx); step.Retryable(err) {
		return err
	} else if err != nil && stopped {
		details := step.DetailsOf(err)
		end.Reason += "; then " + details.Reason()
		end.Fault.Logs = slices.Concat(end.Fault.Logs, details.Logs)
	}
	switch err := t.look(ctx); {
	case step.Retryable(err):
		return err
	case err == nil:
		t.noteResult()
		t.noteUndo()
		t.work.Blame = t.blame()
		if err := t.record(ctx, "", ""); err != nil {
			return err
		}
		t.describeEnd(ctx, &end)
	}
	return end
}
