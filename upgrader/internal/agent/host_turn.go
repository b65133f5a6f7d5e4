package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/service/host"
	"github.com/theseusd/theseus/internal/service/host/hazard"
	"github.com/theseusd/theseus/internal/service/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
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
	if before = cmp.Or(before, t.work.Before.ID); before != "" && before != t.needs.Boot.ID {
		return t.oweAfterStart(ctx)
	}
	return nil
}

// planWork returns the services that order stops on a host whose state is n, and whether the host reboots.
func planWork(order model.HostRun, n host.Needs) scope {
	switch {
	case order.Reboot == model.RebootAlways, order.Reboot == model.RebootIfNeeded && n.Reboot == model.NeedYes:
		return scope{n.Services, true}
	case order.Patch:
		return scope{services: n.Restart}
	}
	return scope{}
}

// rebooted reports whether the host has had its reboot. Only a new boot ID proves that. If the run reboots
// every host, a power cut during the turn counts too.
func (t *hostTurn) rebooted() bool {
	before := t.journal.Rebooting
	if before == "" && t.order.Reboot == model.RebootAlways && t.row.Step == model.StepLeaving {
		before = t.work.Before.ID
	}
	return before != "" && t.needs.Boot.ID != "" && t.needs.Boot.ID != before
}

// prepare runs before the turn is claimed. It returns an error, and is retried, while a lock, a shutdown
// inhibitor or the gate would delay the turn. It waits now, because waiting later in the turn would keep
// services stopped.
func (t *hostTurn) prepare(ctx context.Context) error {
	if err := t.look(ctx); err != nil {
		return err
	}
	out := planWork(t.order, t.needs)
	if why := t.needs.Locked; why != "" && (t.needs.Pending || out.member) {
		return fmt.Errorf("%s: %s", t.Self.Name, why)
	}
	if why := t.needs.Inhibited; why != "" && out.member {
		return fmt.Errorf("%s: %s", t.Self.Name, why)
	}
	if err := t.pass(ctx, out, true); err != nil {
		return errors.New(err.Error()) // drop the failure type, so that the step is retried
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
	out := planWork(t.order, t.needs)
	if !t.recentlyCleared(out) {
		if err := t.pass(ctx, out, len(t.journal.Drained) == 0); isFailure(err) {
			return t.end(rollout.GivenBack(t.Upgrade, t.Self.ID), err.Error())
		} else if err != nil {
			return err
		}
	}
	t.work.Before, t.work.Restart, t.work.Reboot = t.needs.Boot, out.services, out.member
	if err := t.record(ctx, "", ""); err != nil {
		return err
	}
	if err := t.takeOut(ctx, out); err != nil {
		return err
	}
	return t.end(model.StepLeaving, "")
}

// record writes the host's progress to the upgrade's record. A success also proves that the cluster has a
// quorum, and that this host still has its turn: after a reboot the local copy of the record may be stale.
func (t *hostTurn) record(ctx context.Context, stage model.HostStage, note string) error {
	if t.work.Stage, t.work.Since = stage, ""; note != "" {
		note = t.Self.Name + ": " + note
	}
	up := t.Upgrade
	return t.ledger.Propose(ctx, fsm.OpHostWork, fsm.HostWork{ID: up.ID, Run: up.Runs, Member: t.Self.ID, Attempt: t.row.Attempt, Work: t.work, Note: note})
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
	// Only now is it known whether the host needs a reboot or restarts: a maintainer script may have asked
	// for a reboot, or started a service.
	var err error
	switch out := planWork(t.order, t.needs); {
	case t.rebooted():
	case out.member || t.journal.Rebooting != "" || t.expectsReboot():
		err = t.reboot(ctx)
	case len(out.services) > 0:
		err = t.shutDown(ctx, out, model.HostRestarting, "restarts "+strings.Join(out.services, ", "))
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
	if err := t.checkResult(ctx); err != nil {
		return err
	}
	return t.end(model.StepProbation, hostrun.Describe(t.work))
}

// expectsReboot reports whether a reboot was planned, such as for a new kernel, and the host now cannot tell
// whether it needs one.
func (t *hostTurn) expectsReboot() bool { return t.work.Reboot && t.needs.Reboot == model.NeedUnknown }

// shutDown waits for the gate, records the stage, and drains and stops the services in out.
func (t *hostTurn) shutDown(ctx context.Context, out scope, stage model.HostStage, note string) error {
	err := t.awaitGate(ctx, out)
	if err == nil {
		err = t.record(ctx, stage, note)
	}
	if err == nil {
		err = t.takeOut(ctx, out)
	}
	if err == nil && !t.recentlyCleared(out) { // a drain may take minutes
		if err = t.awaitGate(ctx, out); err == nil {
			err = t.takeOut(ctx, out)
		}
	}
	if err != nil {
		return err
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

// install stops the services that the patch affects, and waits for the package manager without a time limit.
func (t *hostTurn) install(ctx context.Context) error {
	out := scope{services: t.needs.Restart}
	if !t.needs.Installing {
		if err := t.shutDown(ctx, out, model.HostInstalling, "installs "+model.Counted(len(t.work.Packages), "package")); err != nil {
			return err
		}
	}
	defer t.setWaiting("")
	for began, done := time.Now(), false; !done; {
		var progress system.Progress
		err := crash.Point("host-install", func() (err error) {
			progress, err = t.System.Patch(ctx, patchID(t.Upgrade))
			return finalIfRefused(err)
		})
		switch done = progress.Done; {
		case err != nil || done:
			if err = cmp.Or(err, failureOf(progress.Failure)); err != nil {
				return err
			}
		case progress.Waits != "" && time.Since(began) > t.options.Deadline:
			return failure(fmt.Sprintf("the installation could not begin within %s: %s", rollout.Span(t.options.Deadline), progress.Waits))
		case progress.Waits != "":
			t.announce(t.Self.Name + ": " + progress.Waits)
		case time.Since(began) > t.options.Deadline:
			t.announce(fmt.Sprintf("the package manager on %s has run for more than %s, and is never killed: see `systemctl status theseus-patch` there", t.Self.Name, rollout.Span(t.options.Deadline)))
		default:
			t.announce("")
		}
		if !done && sleep(ctx, min(max(time.Since(began)/10, t.Poll/10), t.Poll)) != nil {
			return ctx.Err()
		}
		if !done && progress.Waits != "" {
			if err := t.stayDown(ctx, out, model.HostInstalling); err != nil {
				return err
			}
		}
	}
	return t.look(ctx)
}

// reboot stops all services and reboots the host. It normally does not return, because the reboot ends this
// process.
func (t *hostTurn) reboot(ctx context.Context) error {
	t.work.Reboot = true
	out := scope{t.needs.Services, true}
	if err := t.shutDown(ctx, out, model.HostRebooting, "prepares to reboot"); err != nil {
		return err
	}
	t.journal.Rebooting = t.needs.Boot.ID
	if err := t.save(); err != nil {
		return err
	}
	delayed := false
	err := t.await(ctx, t.options.Deadline, "its reboot", func() (final bool, _ error) {
		if delayed {
			if err := t.stayDown(ctx, out, model.HostRebooting); err != nil {
				return true, err
			}
		}
		err := atCrashPoint("host-reboot", func() error {
			r, err := t.System.Reboot(ctx, t.journal.Rebooting)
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
	return t.awaitNewBoot(ctx)
}

// awaitNewBoot waits for the boot ID to change, and fails if it is unchanged after the time limit. If the ID
// cannot be read it keeps waiting, because the host may have rebooted.
func (t *hostTurn) awaitNewBoot(ctx context.Context) error {
	defer t.setWaiting("")
	limit := rollout.ReturnLimit(t.options)
	for began := time.Now(); ; {
		if err := sleep(ctx, t.Poll); err != nil {
			return err
		}
		switch err := t.look(ctx); {
		case err == nil && t.rebooted():
			return nil
		case time.Since(began) <= limit:
		case err == nil:
			return failure(fmt.Sprintf("the reboot did not happen within %s: its boot ID is unchanged; look for the cause in its journal, and in the reboot command if %s sets one", rollout.Span(limit), system.ConfigFile))
		default:
			t.announce(fmt.Sprintf("%s cannot tell whether it has rebooted: %s", t.Self.Name, ledger.Brief(err)))
		}
	}
}

// checkResult records what the turn has done. It fails if the host still needs a reboot after its reboot, or
// a service still runs a replaced file.
func (t *hostTurn) checkResult(ctx context.Context) error {
	if err := t.look(ctx); err != nil {
		return err
	}
	t.noteResult()
	switch {
	case t.work.Reboot && t.needs.Reboot == model.NeedYes:
		return failure("it still needs a reboot after its reboot (" + t.needs.RebootReason + "): check its boot loader")
	case len(t.needs.Replaced) > 0 && (t.order.Patch || t.work.Reboot):
		service := slices.Min(slices.Collect(maps.Keys(t.needs.Replaced)))
		return failure(fmt.Sprintf("%s still runs the replaced file %s: restart it by hand, and check that its stop ends all of its processes", service, t.needs.Replaced[service]))
	}
	return t.record(ctx, "", "")
}

// noteResult overwrites the planned work with the work that was done.
func (t *hostTurn) noteResult() {
	w := &t.work
	w.Packages, w.Restart, w.Reboot, w.After = t.needs.Changed, t.journal.Restarted, t.rebooted() || t.row.Step == model.StepProbation && w.Reboot, t.needs.Boot
	if w.NeedsReboot = ""; !w.Reboot {
		w.NeedsReboot = describeRebootNeed(t.needs)
	}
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

// awaitHealthy waits until every service of the host is healthy.
func (t *hostTurn) awaitHealthy(ctx context.Context) (all map[string]reading, err error) {
	services, err := t.Host.Services(ctx)
	if err != nil {
		return nil, err
	}
	limit, unset := time.ParseDuration(t.options.More[model.OptionHealthWait])
	for _, s := range services {
		if unset != nil {
			limit = max(limit, s.Timeout)
		}
	}
	var bad reading
	err = t.await(ctx, limit, "its services to become healthy", func() (final bool, err error) {
		all, bad, err = t.probeAll(ctx)
		return bad.hopeless(), err
	})
	if !isFailure(err) {
		return all, err
	}
	if !bad.hopeless() {
		err = fmt.Errorf("after %s, %w", rollout.Span(limit), err)
	}
	return nil, failure(t.withLog(ctx, bad.Service, err.Error()))
}

// watch runs the host's probation, and then undrains its services. It fails if a service becomes unhealthy or
// restarts.
func (t *hostTurn) watch(ctx context.Context) error {
	if t.row.Boot != t.Self.Boot { // the host may have rebooted
		if err := cmp.Or(t.oweAfterStart(ctx), t.start(ctx)); err != nil {
			return err
		}
	}
	first, err := t.awaitHealthy(ctx)
	for end := time.Now().Add(t.options.Probation); err == nil && time.Now().Before(end); {
		if err := sleep(ctx, min(t.Poll, time.Until(end))); err != nil {
			return err
		}
		now, bad, probeErr := t.probeAll(ctx)
		switch err = probeErr; {
		case bad.Starting: // for example, the host is shutting down; begin the probation again
			return t.watch(ctx)
		case isFailure(err):
			err = failure(t.withLog(ctx, bad.Service, "during its probation, "+err.Error()))
		}
		for name, r := range now {
			if before := first[name].Process; err == nil && before != "" && r.Process != "" && r.Process != before {
				err = failure(name + " was restarted during its probation")
			}
		}
	}
	if err == nil {
		err = t.undrain(ctx)
	}
	if err != nil {
		return err
	}
	return t.end(model.StepDone, "")
}

// fail ends the turn. It starts the stopped services, which stay drained until they are healthy.
func (t *hostTurn) fail(ctx context.Context, cause error) error {
	if t.journal.Failure == "" {
		t.journal.Failure = cause.Error()
		t.Log.Warn("the turn of this host has failed", "reason", cause)
		if err := crash.Point("host-fail", t.save); err != nil {
			return err
		}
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
		if err := t.record(ctx, "", ""); err != nil {
			return err
		}
		reason += describeChanges(t.order, t.work.Packages)
	}
	return t.end(model.StepFailed, reason)
}

// changesNamed is the maximum number of packages that a failure's reason lists. The history lists them all.
const changesNamed = 200

func describeChanges(order model.HostRun, changes []model.PackageChange) string {
	var all []string
	for _, p := range changes {
		all = append(all, fmt.Sprintf("%s %s -> %s", p.Name, cmp.Or(p.From, "(new)"), p.To))
	}
	switch {
	case len(all) > 0:
		return "; changed packages: " + hazard.List(all, changesNamed)
	case order.Patch:
		return "; no package was changed"
	}
	return ""
}

func (t *hostTurn) end(to model.Step, reason string) error {
	t.outcome = t.stepTo(t.row, to, reason, false)
	return nil
}
