package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/host/boot"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// rebooted reports whether the host has had its reboot. Only a new boot ID proves that. If the run reboots
// every host, a power cut during the turn counts too, unless a kernel still awaits its trial.
func (t *hostTurn) rebooted() bool {
	before := t.journal.Rebooting
	if before == "" && t.order.Reboot == model.RebootAlways && t.row.Step == model.StepLeaving && t.needs.Trial.Stage != boot.Untried {
		before = t.work.Before.ID
	}
	return before != "" && t.needs.Boot.ID != "" && t.needs.Boot.ID != before
}

// expectsReboot reports whether a reboot was planned, such as for a new kernel, and the host now cannot tell
// whether it needs one.
func (t *hostTurn) expectsReboot() bool { return t.work.Reboot && t.needs.Reboot == model.NeedUnknown }

// reboot stops all services and reboots the host. It normally does not return, because the reboot ends this
// process.
func (t *hostTurn) reboot(ctx context.Context) error {
	out := scope{t.needs.Services, true}
	if t.journal.Rebooting == "" {
		if err := t.refuseBadBoot(ctx, out); err != nil {
			return err
		}
		if err := t.forgetEndedMounts(); err != nil {
			return err
		}
	}
	t.work.Reboot = true
	if err := t.shutDown(ctx, out, model.HostRebooting, "prepares to reboot"); err != nil {
		return err
	}
	if err := t.armTrial(ctx); err != nil {
		return err
	}
	t.journal.Rebooting = t.needs.Boot.ID
	t.journal.MissedKernel = t.needs.MissedKernel
	if err := t.save(); err != nil {
		return err
	}
	return t.endBoot(ctx, t.journal.Rebooting, out, model.HostRebooting)
}

// endBoot requests the reboot that ends the boot with this ID, and waits for it.
func (t *hostTurn) endBoot(ctx context.Context, id string, out scope, stage model.HostStage) error {
	delayed := false
	err := t.await(ctx, t.options.Deadline, "its reboot", func() (final bool, _ error) {
		if delayed {
			if err := t.stayDown(ctx, out, stage); err != nil {
				return true, err
			}
		}
		err := atCrashPoint("host-reboot", func() error {
			r, err := t.System.Reboot(ctx, id)
			return resultError(r, finalIfRefused(err))
		})
		if delayed = model.KindOf(err) == model.Conflict; delayed {
			return false, failure(ledger.Brief(err))
		}
		return true, err
	})
	if err != nil {
		return err
	}
	return t.awaitNewBoot(ctx, id)
}

// awaitNewBoot waits for the boot ID to change, and fails if it is unchanged after the time limit. If the ID
// cannot be read it keeps waiting, because the host may have rebooted.
func (t *hostTurn) awaitNewBoot(ctx context.Context, old string) error {
	defer t.setWaiting("")
	limit := rollout.ReturnLimit(t.options)
	for began := time.Now(); ; {
		if err := sleep(ctx, t.Poll); err != nil {
			return err
		}
		switch err := t.look(ctx); {
		case err == nil && t.needs.Boot.ID != old:
			return nil
		case time.Since(began) <= limit:
		case err == nil:
			return failure(fmt.Sprintf("the reboot did not happen within %s: its boot ID is unchanged; look for the cause in its journal, and in the reboot command if %s sets one", rollout.Span(limit), system.ConfigFile))
		default:
			t.announce(fmt.Sprintf("%s cannot tell whether it has rebooted: %s", t.Self.Name, ledger.Brief(err)))
		}
	}
}
