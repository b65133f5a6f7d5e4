package turn

import (
	"cmp"
	"context"
	"fmt"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file gives a new kernel its trial boot.

// trialStep carries out a step. what begins the text of its failure.
func (a *Agent) trialStep(ctx context.Context, s boot.Step, what string) error {
	r, err := a.System.Trial(ctx, s)
	if err = step.ResultError(r, step.FinalIfRefused(err)); step.IsFailure(err) {
		return step.Failure(what + ": " + err.Error())
	}
	return err
}

// undoOf returns w.Undo for a change. It makes a copy, because the run's record may share the original.
func undoOf(w *model.HostWork) *model.HostUndo {
	w.Undo = new(*cmp.Or(w.Undo, &model.HostUndo{}))
	return w.Undo
}

// planFallback adds to w the fallback of a new kernel, or the reason why there is none.
func (a *Agent) planFallback(ctx context.Context, w *model.HostWork, n host.Needs) error {
	if !n.Trial.Wanted || !w.Reboot && !n.Pending {
		return nil
	}
	r, err := a.System.Trial(ctx, boot.StepPlan)
	undo := undoOf(w)
	undo.NoFallback = cmp.Or(r.Failure, n.Trial.NoFallback)
	if undo.NoFallback == "" {
		undo.Fallback = n.Boot.Kernel
	}
	return err
}

// wantsPin reports whether the turn has a fallback. Any update may rebuild the initrd, and then ask for a reboot.
func (t *turn) wantsPin(ctx context.Context) (bool, error) {
	if t.work.Undo != nil && t.work.Undo.Fallback != "" {
		return true, nil
	}
	n, work := t.needs, t.work
	n.Trial.Wanted = n.Trial.Wanted || n.Trial.Allowed && n.Pending && t.order.Reboot != model.RebootNever
	err := t.agent.planFallback(ctx, &work, n)
	return work.Undo != nil && work.Undo.Fallback != "", step.FinalIfRefused(err)
}

// pinKernel makes the running kernel the default, before anything stops. It fails if a fallback of the plan is gone.
func (t *turn) pinKernel(ctx context.Context) error {
	wanted, err := t.wantsPin(ctx)
	if err != nil || !wanted && t.needs.Trial.Stage == boot.Unpinned {
		return err
	}
	t.Journal.Trial = &journal.Trial{}
	if err := t.Save(); err != nil || !wanted {
		return err
	}
	return t.agent.trialStep(ctx, boot.StepPin, "kernel "+t.needs.Boot.Kernel+" could not be kept as the fallback")
}

// armTrial makes the coming boot the trial of a new kernel, if there is one.
func (t *turn) armTrial(ctx context.Context) error {
	trial := t.needs.Trial
	switch {
	case t.Journal.Trial == nil:
		return nil
	case trial.Stage == boot.Unpinned:
		return step.Failure("it was not rebooted, because the pin of its fallback kernel has vanished: " +
			"find out what rewrites /boot/grub/custom.cfg, and run `theseus host reboot`")
	case trial.Stage == boot.Untried:
		t.Journal.Trial.Kernel = trial.Candidate
	}
	if err := t.Save(); err != nil {
		return err
	}
	return t.agent.trialStep(ctx, boot.StepArm, "it was not rebooted, because the trial boot could not be prepared")
}

// trialIs reports whether this turn has armed a trial that is now at a stage.
func (t *turn) trialIs(stage boot.Stage) bool {
	return t.Journal.Trial != nil && t.Journal.Trial.Kernel != "" && t.needs.Trial.Stage == stage
}

// checkTrial returns a failure if the host has come back from this turn's trial with the fallback.
func (t *turn) checkTrial() error {
	trial := t.needs.Trial
	if t.trialIs(boot.OnTrial) || t.trialIs(boot.Failed) { // the plan may not have foreseen the trial
		undo := undoOf(&t.work)
		undo.Fallback = trial.Fallback
		undo.NoFallback = ""
	}
	switch {
	case !t.trialIs(boot.Failed):
		return nil
	case trial.Skipped:
		return step.Failure(trial.Note())
	}
	return step.Failure(fmt.Sprintf("kernel %s failed its trial boot: it did not start, reached no other member, or was interrupted; "+
		"see the host's console, or `journalctl --boot -1`", trial.Candidate))
}

// failTrial blames the failure of the turn on its trial boot, if it has had one.
func (t *turn) failTrial() {
	if t.trialIs(boot.OnTrial) || t.trialIs(boot.Failed) {
		t.Journal.Trial.Failed = true
	}
	if trial := t.Journal.Trial; trial != nil && trial.Failed {
		undoOf(&t.work).FailedKernel = trial.Kernel
	}
}

// leaveTrial reboots a host that runs a failed kernel into its fallback, once.
func (t *turn) leaveTrial(ctx context.Context) error {
	for t.trialIs(boot.OnTrial) {
		trial, id := t.Journal.Trial, t.needs.Boot.ID
		if trial.Leaving != "" && trial.Leaving != id {
			return step.Failure("it has booted kernel " + trial.Kernel + " again despite the pin: check its boot loader and reboot command")
		}
		out := agent.Scope{Services: t.needs.Services, Member: true}
		if err := t.shutDown(ctx, out, model.HostUndoing, "reboots into kernel "+t.needs.Trial.Fallback); err != nil {
			return err
		}
		trial.Leaving = id
		if err := t.Save(); err != nil {
			return err
		}
		if err := t.endBoot(ctx, id, out, model.HostUndoing); err != nil {
			return err
		}
	}
	return nil
}

// acceptKernel makes a kernel that has passed the turn the default.
func (t *turn) acceptKernel(ctx context.Context) error {
	if t.Journal.Trial == nil || t.Journal.Failure != "" {
		return nil
	}
	return t.agent.trialStep(ctx, boot.StepAccept, "the pin of its old kernel could not be removed")
}

// SettleTrial tidies the boot loader after a turn, however that has ended.
func (a *Agent) SettleTrial(ctx context.Context, j journal.Host) error {
	if j.Trial == nil {
		return nil
	}
	err := a.trialStep(ctx, boot.StepSettle, "tidy the boot loader")
	if step.IsFailure(err) {
		a.Log.Warn("the kernel of this host may still be pinned", "error", err)
		return nil
	}
	return err
}

// ReportContact stops the timer of a trial boot once another member answers. It needs no quorum.
func (a *Agent) ReportContact(ctx context.Context) error {
	for a.System.AwaitsContact() {
		p, err := a.Look()
		if err == nil && a.hasContact(ctx, p) {
			err = a.trialStep(ctx, boot.StepDisarm, "stop the timer")
		}
		if err != nil {
			a.Log.Warn("the timer of this trial boot still runs", "error", err)
		}
		if err := sleep.OrErr(ctx, a.Poll); err != nil {
			return err
		}
	}
	return nil
}

func (a *Agent) hasContact(ctx context.Context, p ledger.Picture) bool {
	answered, _ := a.monitor.AskMembers(ctx, p.Members)
	delete(answered, a.Self.ID)
	return len(answered) > 0 || len(p.Members) == 1 && len(a.Cluster.Voters()) == 1
}
