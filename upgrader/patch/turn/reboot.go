package turn

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// rebooted reports whether the host has had its reboot. Only a new boot ID proves that. If the run reboots
// every host, a power cut during the turn counts too, unless a kernel still awaits its trial.
func (t *turn) rebooted() bool {
	before := t.Journal.Rebooting
	if before == "" && t.order.Reboot == model.RebootAlways && t.Row.Step == model.StepLeaving && t.needs.Trial.Stage != boot.Untried {
		before = t.work.Before.ID
	}
	return before != "" && t.needs.Boot.ID != "" && t.needs.Boot.ID != before
}

// expectsReboot reports whether a reboot was planned, such as for a new kernel, and the host now cannot tell
// whether it needs one.
func (t *turn) expectsReboot() bool { return t.work.Reboot && t.needs.Reboot == model.NeedUnknown }

// reboot stops all services and reboots the host. It normally does not return, because the reboot ends this
// process.
func (t *turn) reboot(ctx context.Context) error {
	out := agent.Scope{Services: t.needs.Services, Member: true}
	if t.Journal.Rebooting == "" {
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
	t.Journal.Rebooting = t.needs.Boot.ID
	t.Journal.MissedKernel = t.needs.MissedKernel
	if err := t.Save(); err != nil {
		return err
	}
	return t.endBoot(ctx, t.Journal.Rebooting, out, model.HostRebooting)
}

// endBoot requests the reboot that ends the boot with this ID, and waits for it.
func (t *turn) endBoot(ctx context.Context, id string, out agent.Scope, stage model.HostStage) error {
	delayed := false
	err := t.Await(ctx, t.Options.Deadline, "its reboot", func() (final bool, _ error) {
		if delayed {
			if err := t.stayDown(ctx, out, stage); err != nil {
				return true, err
			}
		}
		err := step.AtCrashPoint("host-reboot", func() error {
			r, err := t.System.Reboot(ctx, id)
			return step.ResultError(r, step.FinalIfRefused(err))
		})
		if delayed = model.KindOf(err) == model.Conflict; delayed {
			return false, step.Failure(ledger.Brief(err))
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
func (t *turn) awaitNewBoot(ctx context.Context, old string) error {
	defer t.SetWaiting("")
	limit := rollout.ReturnLimit(t.Options)
	for began := time.Now(); ; {
		if err := sleep.OrErr(ctx, t.Poll); err != nil {
			return err
		}
		switch err := t.look(ctx); {
		case err == nil && t.needs.Boot.ID != old:
			return nil
		case time.Since(began) <= limit:
		case err == nil:
			return step.Failure(fmt.Sprintf("the reboot did not happen within %s: its boot ID is unchanged; "+
				"look for the cause in its journal, and in the reboot command if %s sets one", timetext.Span(limit), system.ConfigFile))
		default:
			t.Announce(fmt.Sprintf("%s cannot tell whether it has rebooted: %s", t.Self.Name, ledger.Brief(err)))
		}
	}
}
