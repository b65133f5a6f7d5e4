package agent

import (
	"cmp"
	"context"
	"fmt"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/boot"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file gives a new kernel its trial boot.

// trialJournal is the part of a hostJournal about the boot loader. A turn that has one settles the pin at its end.
type trialJournal struct {
	Kernel  string `json:"kernel,omitempty"`  // the candidate whose trial this turn has armed
	Failed  bool   `json:"failed,omitempty"`  // the turn has failed in or after that trial
	Leaving string `json:"leaving,omitempty"` // the ID of the trial boot, once the reboot into the fallback was requested
}

// trialStep carries out a step. what begins the text of its failure.
func (a *Agent) trialStep(ctx context.Context, step boot.Step, what string) error {
	r, err := a.System.Trial(ctx, step)
	if err = resultError(r, finalIfRefused(err)); isFailure(err) {
		return failure(what + ": " + err.Error())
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
func (t *hostTurn) wantsPin(ctx context.Context) (bool, error) {
	if t.work.Undo != nil && t.work.Undo.Fallback != "" {
		return true, nil
	}
	n, work := t.needs, t.work
	n.Trial.Wanted = n.Trial.Wanted || n.Trial.Allowed && n.Pending && t.order.Reboot != model.RebootNever
	err := t.planFallback(ctx, &work, n)
	return work.Undo != nil && work.Undo.Fallback != "", finalIfRefused(err)
}

// pinKernel makes the running kernel the default, before anything stops. It fails if a fallback of the plan is gone.
func (t *hostTurn) pinKernel(ctx context.Context) error {
	wanted, err := t.wantsPin(ctx)
	if err != nil || !wanted && t.needs.Trial.Stage == boot.Unpinned {
		return err
	}
	t.journal.Trial = &trialJournal{}
	if err := t.save(); err != nil || !wanted {
		return err
	}
	return t.trialStep(ctx, boot.StepPin, "kernel "+t.needs.Boot.Kernel+" could not be kept as the fallback")
}

// armTrial makes the coming boot the trial of a new kernel, if there is one.
func (t *hostTurn) armTrial(ctx context.Context) error {
	trial := t.needs.Trial
	switch {
	case t.journal.Trial == nil:
		return nil
	case trial.Stage == boot.Unpinned:
		return failure("it was not rebooted, because the pin of its fallback kernel has vanished: " +
			"find out what rewrites /boot/grub/custom.cfg, and run `theseus host reboot`")
	case trial.Stage == boot.Untried:
		t.journal.Trial.Kernel = trial.Candidate
	}
	if err := t.save(); err != nil {
		return err
	}
	return t.trialStep(ctx, boot.StepArm, "it was not rebooted, because the trial boot could not be prepared")
}

// trialIs reports whether this turn has armed a trial that is now at a stage.
func (t *hostTurn) trialIs(stage boot.Stage) bool {
	return t.journal.Trial != nil && t.journal.Trial.Kernel != "" && t.needs.Trial.Stage == stage
}

// checkTrial returns a failure if the host has come back from this turn's trial with the fallback.
func (t *hostTurn) checkTrial() error {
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
		return failure(trial.Note())
	}
	return failure(fmt.Sprintf("kernel %s failed its trial boot: it did not start, reached no other member, or was interrupted; "+
		"see the host's console, or `journalctl --boot -1`", trial.Candidate))
}

// failTrial blames the failure of the turn on its trial boot, if it has had one.
func (t *hostTurn) failTrial() {
	if t.trialIs(boot.OnTrial) || t.trialIs(boot.Failed) {
		t.journal.Trial.Failed = true
	}
	if trial := t.journal.Trial; trial != nil && trial.Failed {
		undoOf(&t.work).FailedKernel = trial.Kernel
	}
}

// leaveTrial reboots a host that runs a failed kernel into its fallback, once.
func (t *hostTurn) leaveTrial(ctx context.Context) error {
	for t.trialIs(boot.OnTrial) {
		trial, id := t.journal.Trial, t.needs.Boot.ID
		if trial.Leaving != "" && trial.Leaving != id {
			return failure("it has booted kernel " + trial.Kernel + " again despite the pin: check its boot loader and reboot command")
		}
		out := scope{t.needs.Services, true}
		if err := t.shutDown(ctx, out, model.HostUndoing, "reboots into kernel "+t.needs.Trial.Fallback); err != nil {
			return err
		}
		trial.Leaving = id
		if err := t.save(); err != nil {
			return err
		}
		if err := t.endBoot(ctx, id, out, model.HostUndoing); err != nil {
			return err
		}
	}
	return nil
}

// acceptKernel makes a kernel that has passed the turn the default.
func (t *hostTurn) acceptKernel(ctx context.Context) error {
	if t.journal.Trial == nil || t.journal.Failure != "" {
		return nil
	}
	return t.trialStep(ctx, boot.StepAccept, "the pin of its old kernel could not be removed")
}

// settleTrial tidies the boot loader after a turn, however that has ended.
func (o *outage) settleTrial(ctx context.Context) error {
	if o.journal.Trial == nil {
		return nil
	}
	err := o.trialStep(ctx, boot.StepSettle, "tidy the boot loader")
	if isFailure(err) {
		o.Log.Warn("the kernel of this host may still be pinned", "error", err)
		return nil
	}
	return err
}

// reportContact stops the timer of a trial boot once another member answers. It needs no quorum.
func (a *Agent) reportContact(ctx context.Context) error {
	for a.System.AwaitsContact() {
		p, err := a.ledger.Look()
		if err == nil && a.hasContact(ctx, p) {
			err = a.trialStep(ctx, boot.StepDisarm, "stop the timer")
		}
		if err != nil {
			a.Log.Warn("the timer of this trial boot still runs", "error", err)
		}
		if err := sleep(ctx, a.Poll); err != nil {
			return err
		}
	}
	return nil
}

func (a *Agent) hasContact(ctx context.Context, p ledger.Picture) bool {
	answered, _ := a.askMembers(ctx, p.Members)
	delete(answered, a.Self.ID)
	return len(answered) > 0 || len(p.Members) == 1 && len(a.Raft.Voters()) == 1
}
