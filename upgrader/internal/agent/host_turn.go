package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// hostTurn is this host's turn in a patch or a reboot, for the duration of one task. As in a turn of a
// service, a step that returns an error is retried, and one that finishes sets the task's outcome.
//
// Each step asks the host what is left to do. A new process therefore needs only the journal to resume, even
// after a power cut.
type hostTurn struct {
	*outage
	row   model.Progress
	order model.HostRun
	work  model.HostWork
	needs host.Needs
}

// inHostTurn returns a task function that runs one step of this host's turn.
func (a *Agent) inHostTurn(step func(*hostTurn, context.Context) error) func(context.Context, *task) error {
	return func(ctx context.Context, of *task) error {
		up := of.Upgrade
		return a.withOutage(ctx, of, a.turnKey(up), up.Options, func(o *outage) error {
			t := &hostTurn{outage: o, row: *up.Member(a.Self.ID), order: *up.Archive.Hosts}
			t.work = *cmp.Or(t.row.Host, &model.HostWork{})
			err := failureOf(t.journal.Failure)
			if err == nil {
				err = step(t, ctx)
			}
			if isFailure(err) && ctx.Err() == nil {
				err = t.fail(ctx, err)
			}
			return cmp.Or(err, ctx.Err())
		})
	}
}

// patchID returns the ID that was passed to System.Freeze for this patch, or "" in a reboot.
func patchID(up *model.Upgrade) string {
	if !up.Archive.Hosts.Patch {
		return ""
	}
	return up.RunID()
}

// look asks the host what is left to do.
func (t *hostTurn) look(ctx context.Context) (err error) {
	if t.needs, err = t.System.Needs(ctx, patchID(t.Upgrade)); err != nil {
		return finalIfRefused(err)
	}
	if t.needs.Boot.ID == "" && t.order.Reboot != model.RebootNever {
		return fmt.Errorf("%s cannot read its boot ID, which is needed to verify a reboot", t.Self.Name)
	}
	before := t.journal.Boot
	if before == t.needs.Boot.ID {
		return nil
	}
	t.journal.Boot, t.journal.Drained = t.needs.Boot.ID, nil // a reboot may have undone the drains
	t.journal.Invocations = nil
	if before = cmp.Or(before, t.work.Before.ID); before != "" && before != t.needs.Boot.ID {
		return t.oweAfterStart(ctx)
	}
	return nil
}

// prepare runs before the turn is claimed. It returns an error, and is retried, while a lock, a shutdown
// inhibitor or the gate would delay the turn. It waits now, because waiting later in the turn would keep
// services stopped.
func (t *hostTurn) prepare(ctx context.Context) error {
	if err := t.look(ctx); err != nil {
		return err
	}
	out := t.scope()
	if why := t.needs.Locked; why != "" && (t.needs.Pending || out.member) {
		return fmt.Errorf("%s: %s", t.Self.Name, why)
	}
	if why := t.needs.Inhibited; why != "" && out.member {
		return fmt.Errorf("%s: %s", t.Self.Name, why)
	}
	if err := t.pass(ctx, out, true); err != nil {
		return errors.New(err.Error()) // drop the failure type, so that the step is retried
	}
	if err := t.checkDoneHosts(ctx); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.prepared = t.turnKey(t.Upgrade)
	return nil
}

// pass runs the safety checks of outage.gate, and records the time of a success for recentlyCleared.
func (t *hostTurn) pass(ctx context.Context, out scope, strict bool) error {
	err := t.gate(ctx, out, strict)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.cleared, t.clearedFor = (time.Time{}), out; err == nil {
		t.cleared = time.Now()
	}
	return err
}

// recentlyCleared reports whether the safety checks of outage.gate have passed for this scope so recently that
// they need not be repeated.
func (t *hostTurn) recentlyCleared(out scope) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.cleared) < answerAge && t.clearedFor.member == out.member && slices.Equal(t.clearedFor.services, out.services)
}

// drain drains the services that the turn is expected to stop, and hands over their leaderships. It gives the
// turn back if the gate's checks now fail.
func (t *hostTurn) drain(ctx context.Context) error {
	if err := t.look(ctx); err != nil {
		return err
	}
	out := t.scope()
	if !t.recentlyCleared(out) {
		if err := t.pass(ctx, out, len(t.journal.Drained) == 0); isFailure(err) {
			return t.end(rollout.GivenBack(t.Upgrade, t.Self.ID), err.Error())
		} else if err != nil {
			return err
		}
	}
	t.work.Before, t.work.Restart, t.work.Reboot = t.needs.Boot, out.services, out.member
	if out.member {
		if err := t.refuseBadBoot(ctx); err != nil {
			return err
		}
	}
	if err := t.recordBaseline(ctx); err != nil {
		return err
	}
	if err := t.record(ctx, "", ""); err != nil {
		return err
	}
	if err := t.checkAndTakeOut(ctx, out); err != nil {
		return err
	}
	return t.end(model.StepLeaving, "")
}

// checkAndTakeOut runs the check command of each service in out, once in a turn, and then takes them out of service.
// The checks of the run may be days old, and cover only the services that were expected to stop.
func (t *hostTurn) checkAndTakeOut(ctx context.Context, out scope) error {
	unchecked := slices.DeleteFunc(slices.Clone(out.services), func(s string) bool { return slices.Contains(t.journal.Checked, s) })
	found, err := t.checkFindings(ctx, unchecked)
	if err != nil {
		return err
	}
	if refused := refusals(found, t.options); len(refused) > 0 {
		return failure(strings.Join(refused, "; "))
	}
	if len(unchecked) > 0 {
		t.journal.Checked = append(t.journal.Checked, unchecked...)
		if err := t.save(); err != nil {
			return err
		}
	}
	if err := t.takeOut(ctx, out); err != nil {
		return err
	}
	return t.excuseDrains(ctx)
}

// record writes the host's progress to the upgrade's record. A success also proves that the cluster has a
// quorum, and that this host still has its turn: after a reboot the local copy of the record may be stale.
func (t *hostTurn) record(ctx context.Context, stage model.HostStage, note string) error {
	if t.work.Stage, t.work.Since = stage, ""; note != "" {
		note = t.Self.Name + ": " + note
	}
	up, work := t.Upgrade, fsm.HostWorkAt(t.Picture.Cluster.Level, t.work)
	return t.ledger.Propose(ctx, fsm.OpHostWork, fsm.HostWork{ID: up.ID, Run: up.Runs, Member: t.Self.ID, Attempt: t.row.Attempt, Work: work, Note: note})
}

// leave installs the updates, then reboots the host or restarts its services, and waits until they are
// healthy.
func (t *hostTurn) leave(ctx context.Context) error {
	if err := t.look(ctx); err != nil {
		return err
	}
	if t.needs.Pending {
		if err := t.install(ctx); err != nil {
			return err
		}
	}
	if err := t.noteUnplanned(ctx); err != nil {
		return err
	}
	// Only now is it known whether the host needs a reboot or restarts: a maintainer script may have asked
	// for a reboot, or started a service.
	var err error
	switch out := t.scope(); {
	case t.rebooted():
	case out.member || t.journal.Rebooting != "" || t.expectsReboot():
		err = t.reboot(ctx)
	default:
		err = t.restart(ctx, out)
	}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if err := t.start(ctx); err != nil {
		return err
	}
	if _, err := t.awaitHealthy(ctx); err != nil {
		return err
	}
	if _, err := t.awaitBaseline(ctx, false); err != nil {
		return err
	}
	if err := t.checkResult(ctx); err != nil {
		return err
	}
	return t.end(model.StepProbation, hostrun.Describe(t.work))
}

// restart stops the services in out, and restarts the other units that run old code if the run asks for that.
func (t *hostTurn) restart(ctx context.Context, out scope) error {
	t.work.Others = othersToRestart(t.order, t.needs)
	names := slices.Concat(out.services, t.work.Others)
	if len(names) == 0 {
		return nil
	}
	if err := t.shutDown(ctx, out, model.HostRestarting, "restarts "+strings.Join(names, ", ")); err != nil || len(t.work.Others) == 0 {
		return err
	}
	t.journal.Others = appendMissing(t.journal.Others, t.work.Others...)
	for _, name := range t.work.Others {
		t.journal.OldFiles = appendMissing(t.journal.OldFiles, t.needs.Others.Stale[name])
	}
	if err := t.save(); err != nil {
		return err
	}
	r, err := t.System.RestartOthers(ctx)
	return resultError(r, finalIfRefused(err))
}

// shutDown waits for the gate, records the stage, and drains and stops the services in out.
func (t *hostTurn) shutDown(ctx context.Context, out scope, stage model.HostStage, note string) error {
	began := time.Now()
	err := t.awaitGate(ctx, out)
	if err == nil {
		err = t.record(ctx, stage, note)
	}
	if err == nil {
		err = t.checkAndTakeOut(ctx, out)
	}
	if err == nil && !t.recentlyCleared(out) { // a drain may take minutes
		if err = t.awaitGate(ctx, out); err == nil {
			err = t.checkAndTakeOut(ctx, out)
		}
	}
	if err != nil {
		return err
	}
	if stage == model.HostInstalling && time.Since(began) > answerAge { // a package may have been excluded meanwhile
		if err := t.look(ctx); err != nil {
			return err
		}
	}
	return t.stop(ctx, out.services)
}

// awaitGate waits until the checks of outage.gate pass.
func (t *hostTurn) awaitGate(ctx context.Context, out scope) error {
	if t.recentlyCleared(out) {
		return nil
	}
	return t.await(ctx, t.options.Deadline, "the other hosts", func() (bool, error) {
		return false, t.startIfClosed(ctx, t.pass(ctx, out, false))
	})
}

// stayDown repeats the safety checks (outage.gate) while a lock or an inhibitor delays the turn. If the checks
// now fail, it repeats shutDown.
func (t *hostTurn) stayDown(ctx context.Context, out scope, stage model.HostStage) error {
	if err := t.pass(ctx, out, false); !isFailure(err) {
		return err
	}
	return t.shutDown(ctx, out, stage, "")
}

func (t *hostTurn) end(to model.Step, reason string) error {
	t.outcome = t.stepTo(t.row, to, reason, false)
	return nil
}
