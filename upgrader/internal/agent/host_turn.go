package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// hostTurn is the job of a patch or a reboot.
//
// Each step asks the host what is left to do. A new process therefore needs only the journal to resume, even
// after a power cut.
type hostTurn struct {
	executor
	order model.HostRun
	work  model.HostWork
	needs host.Needs
}

func newHostTurn(o *outage, order model.HostRun) *hostTurn {
	t := &hostTurn{order: order}
	t.executor = executor{o, *o.Upgrade.Member(o.Self.ID), t}
	t.work = *cmp.Or(t.row.Host, &model.HostWork{})
	return t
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
	if t.needs, err = t.System.Needs(ctx, t.installation()); err != nil {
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

// ready returns an error while a lock, a shutdown inhibitor or the gate would delay the turn.
func (t *hostTurn) ready(ctx context.Context) error {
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
	if err := t.renewWayBack(ctx); err != nil {
		return err
	}
	if err := t.pass(ctx, out, true); err != nil {
		return retry{err}
	}
	return t.checkDoneHosts(ctx)
}

// pass runs the safety checks of outage.gate, and records the time of a success for recentlyCleared.
func (t *hostTurn) pass(ctx context.Context, out scope, strict bool) error {
	err := t.gate(ctx, out, strict)
	return t.noteGate(out, time.Now(), err)
}

func (t *hostTurn) expect(ctx context.Context) (scope, error) {
	err := t.look(ctx)
	return t.scope(), err
}

func (t *hostTurn) admit(ctx context.Context, out scope) error {
	if t.recentlyCleared(out) {
		return nil
	}
	return t.pass(ctx, out, len(t.journal.Drained) == 0)
}

// recordStart records the host and its planned work, before the turn changes anything.
func (t *hostTurn) recordStart(ctx context.Context, out scope) error {
	t.work.Before, t.work.Restart, t.work.Reboot = t.needs.Boot, out.services, out.member
	t.work.Undo = withWayBack(t.work.Undo, t.order, t.needs)
	if out.member {
		if err := t.refuseBadBoot(ctx, out); err != nil {
			return err
		}
	}
	if err := t.pinKernel(ctx); err != nil {
		return err
	}
	if err := t.recordBaseline(ctx); err != nil {
		return err
	}
	return t.record(ctx, "", "")
}

// beforeDrain runs the check command of each service in out, once in a turn.
// The checks of the run may be days old, and cover only the services that were expected to stop.
func (t *hostTurn) beforeDrain(ctx context.Context, out scope) error {
	if t.effect == rollout.Drain {
		if err := t.recordStart(ctx, out); err != nil {
			return err
		}
	}
	unchecked := slices.DeleteFunc(slices.Clone(out.services), func(s string) bool { return slices.Contains(t.journal.Checked, s) })
	found, err := t.checkFindings(ctx, unchecked)
	if err != nil || len(unchecked) == 0 {
		return err
	}
	if refused := refusals(found, t.options); len(refused) > 0 {
		return failure(strings.Join(refused, "; "))
	}
	t.journal.Checked = append(t.journal.Checked, unchecked...)
	return t.save()
}

func (*hostTurn) beforeHandOver(_ context.Context, out scope) (scope, error) { return out, nil }

// record writes the host's progress to the upgrade's record. A success also proves that the cluster has a
// quorum, and that this host still has its turn: after a reboot the local copy of the record may be stale.
func (t *hostTurn) record(ctx context.Context, stage model.HostStage, note string) error {
	if stage == "" && t.journal.Undo != nil && t.journal.Undo.Planned > 0 && t.journal.Undo.Stage != undoEnded {
		stage = model.HostUndoing
	}
	t.work.Stage, t.work.Since = stage, ""
	if note != "" {
		note = t.Self.Name + ": " + note
	}
	up, work := t.Upgrade, fsm.HostWorkAt(t.Picture.Cluster.Level, t.work)
	work.Fixes = fixesOf(work)
	return t.ledger.Propose(ctx, fsm.OpHostWork, fsm.HostWork{ID: up.ID, Run: up.Runs, Member: t.Self.ID, Attempt: t.row.Attempt, Work: work, Note: note})
}

// perform installs the updates, and then reboots the host or restarts its services.
func (t *hostTurn) perform(ctx context.Context) error {
	if err := t.look(ctx); err != nil {
		return err
	}
	if err := t.checkTrial(); err != nil {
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
	return t.start(ctx)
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
