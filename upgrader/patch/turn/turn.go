package turn

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// turn is the job of a patch or a reboot.
//
// Each step asks the host what is left to do. A new process therefore needs only the journal to resume, even
// after a power cut.
type turn struct {
	agent.BaseJob
	agent  *Agent
	order  model.HostRun
	work   model.HostWork
	needs  host.Needs
	late   []string // the services that run during the installation
	heldUp bool     // their gate has stayed closed after it
}

func (a *Agent) newTurn(o *agent.Outage, order model.HostRun) *turn {
	t := &turn{agent: a, order: order}
	t.Turn = agent.NewTurn(o, t)
	t.work = *cmp.Or(t.Row.Host, &model.HostWork{})
	return t
}

// patchID returns the ID that was passed to System.Freeze for this patch, or "" in a reboot.
func patchID(up *model.Upgrade) string {
	if !up.Archive.Hosts.Patch {
		return ""
	}
	return up.RunID()
}

func (t *turn) patchID() string { return cmp.Or(t.work.Downloads, patchID(t.Upgrade)) }

// look asks the host what is left to do.
func (t *turn) look(ctx context.Context) (err error) {
	if t.needs, err = t.System.Needs(ctx, t.installation()); err != nil {
		return step.FinalIfRefused(err)
	}
	if t.needs.Boot.ID == "" && t.order.Reboot != model.RebootNever {
		return fmt.Errorf("%s cannot read its boot ID, which is needed to verify a reboot", t.Self.Name)
	}
	before := t.Journal.Boot
	if before == t.needs.Boot.ID {
		return nil
	}
	t.Journal.Boot, t.Journal.Drained = t.needs.Boot.ID, nil // a reboot may have undone the drains
	t.Journal.Invocations = nil
	if before = cmp.Or(before, t.work.Before.ID); before != "" && before != t.needs.Boot.ID {
		return t.OweAfterStart(ctx)
	}
	return nil
}

// Ready returns an error while a lock, a shutdown inhibitor or the gate would delay the turn.
func (t *turn) Ready(ctx context.Context) error {
	if err := t.renewFacts(ctx); err != nil {
		return err
	}
	if err := t.leaveOutWithheld(ctx); err != nil {
		return err
	}
	if err := t.look(ctx); err != nil {
		return err
	}
	if err := t.checkNamed(); err != nil {
		return err
	}
	out := t.scope()
	if why := t.needs.Locked; why != "" && (t.needs.Pending || out.Member) {
		return fmt.Errorf("%s: %s", t.Self.Name, why)
	}
	if why := t.needs.Inhibited; why != "" && out.Member {
		return fmt.Errorf("%s: %s", t.Self.Name, why)
	}
	if err := t.awaitWayBack(ctx); err != nil {
		return err
	}
	if err := t.PassGate(ctx, out, true); err != nil {
		return step.Retry(err)
	}
	if t.repairs() && t.isDown() { // the earlier hosts may need this one to recover
		return nil
	}
	return t.noteHeld(ctx, t.checkDoneHosts(ctx))
}

func (t *turn) Expect(ctx context.Context) (agent.Scope, error) {
	err := t.look(ctx)
	return t.scope(), err
}

// recordStart records the host and its planned work, before the turn changes anything.
func (t *turn) recordStart(ctx context.Context, out agent.Scope) error {
	t.work.Before, t.work.Restart, t.work.Reboot = t.needs.Boot, out.Services, out.Member
	t.work.Undo = withWayBack(t.work.Undo, t.order, t.needs)
	if out.Member {
		if err := t.refuseBadBoot(ctx, out); err != nil {
			return err
		}
	}
	if err := t.noteDown(ctx); err != nil {
		return err
	}
	if err := t.pinKernel(ctx); err != nil {
		return err
	}
	if err := t.recordBaseline(ctx); err != nil {
		return err
	}
	return t.record(ctx, "", "")
}

// BeforeDrain runs the check command of each service in out, once in a turn.
// The checks of the run may be days old, and cover only the services that were expected to stop.
func (t *turn) BeforeDrain(ctx context.Context, out agent.Scope) error {
	if t.Effect == rollout.Drain {
		if err := t.recordStart(ctx, out); err != nil {
			return err
		}
	}
	unchecked := lists.Without(out.Services, func(s string) bool { return slices.Contains(t.Journal.Checked, s) })
	found, err := t.agent.checkFindings(ctx, unchecked)
	if err != nil || len(unchecked) == 0 {
		return err
	}
	if refused := agent.Refusals(found, t.Options); len(refused) > 0 {
		return step.Failure(strings.Join(refused, "; "))
	}
	t.Journal.Checked = append(t.Journal.Checked, unchecked...)
	return t.Save()
}

// record writes the host's progress to the upgrade's record. A success also proves that the cluster has a
// quorum, and that this host still has its turn: after a reboot the local copy of the record may be stale.
func (t *turn) record(ctx context.Context, stage model.HostStage, note string) error {
	if stage == "" && t.Journal.Undo != nil && t.Journal.Undo.Planned > 0 && t.Journal.Undo.Stage != journal.UndoEnded {
		stage = model.HostUndoing
	}
	t.work.Stage, t.work.Since = stage, ""
	if note != "" {
		note = t.Self.Name + ": " + note
	}
	up, work := t.Upgrade, fsm.HostWorkAt(t.Picture.Cluster.Level, t.work)
	work.Fixes = fixesOf(work)
	if err := t.addEarlier(&work); err != nil {
		return err
	}
	return t.Propose(ctx, fsm.OpHostWork,
		fsm.HostWork{ID: up.ID, Run: up.Runs, Member: t.Self.ID, Attempt: t.Row.Attempt, Work: work, Note: note})
}

// Perform installs the updates, and then reboots the host or restarts its services.
func (t *turn) Perform(ctx context.Context) error {
	if err := t.look(ctx); err != nil {
		return err
	}
	if err := t.checkTrial(); err != nil {
		return err
	}
	if err := t.checkNamed(); err != nil {
		return err
	}
	if t.needs.Pending {
		if err := t.install(ctx); err != nil {
			return err
		}
	}
	if err := t.checkNetwork(ctx); err != nil {
		return err
	}
	if err := t.noteUnplanned(ctx); err != nil {
		return err
	}
	if err := t.prepareLateStop(ctx); err != nil {
		return err
	}
	// Only now is it known whether the host needs a reboot or restarts: a maintainer script may have asked
	// for a reboot, or started a service.
	var err error
	switch out := t.scope(); {
	case t.rebooted():
	case out.Member || t.Journal.Rebooting != "" || t.expectsReboot():
		err = t.reboot(ctx)
	default:
		err = t.restart(ctx, out)
	}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if err := t.checkNetwork(ctx); err != nil {
		return err
	}
	t.Journal.Shield.Services = nil
	return t.Start(ctx)
}

// restart stops the services in out, and restarts the other units that run old code if the run asks for that.
func (t *turn) restart(ctx context.Context, out agent.Scope) error {
	t.work.Others = othersToRestart(t.order, t.needs)
	names := slices.Concat(out.Services, t.work.Others)
	if len(names) == 0 {
		return nil
	}
	if err := t.shutDown(ctx, out, model.HostRestarting, "restarts "+strings.Join(names, ", ")); err != nil {
		return err
	}
	if err := t.restartPostponed(ctx); err != nil || len(t.work.Others) == 0 {
		return err
	}
	t.Journal.Others = local.AppendMissing(t.Journal.Others, t.work.Others...)
	for _, name := range t.work.Others {
		t.Journal.OldFiles = local.AppendMissing(t.Journal.OldFiles, t.needs.Others.Stale[name])
	}
	if err := t.Save(); err != nil {
		return err
	}
	r, err := t.System.RestartOthers(ctx)
	return step.ResultError(r, step.FinalIfRefused(err))
}

// shutDown waits for the gate, records the stage, and drains and stops the services in out. For the installation it
// leaves the late ones running.
func (t *turn) shutDown(ctx context.Context, out agent.Scope, stage model.HostStage, note string) error {
	began := time.Now()
	stopping := out.Services
	if stage == model.HostInstalling {
		stopping = without(stopping, t.late)
	}
	allLate := len(stopping) == 0 && len(out.Services) > 0
	err := t.awaitStopGate(ctx, out)
	if err == nil && !t.Alone(ctx) {
		err = t.record(ctx, stage, note)
	}
	if err == nil {
		err = t.CheckAndTakeOut(ctx, out)
	}
	if err == nil && !allLate && !t.RecentlyCleared(out) { // a drain may take minutes
		if err = t.awaitStopGate(ctx, out); err == nil {
			err = t.CheckAndTakeOut(ctx, out)
		}
	}
	if err != nil {
		return err
	}
	if stage == model.HostInstalling && time.Since(began) > agent.AnswerAge { // a package may have been excluded meanwhile
		if err := t.look(ctx); err != nil {
			return err
		}
	}
	stoppedBefore := len(t.Journal.Restarted)
	if err := t.Stop(ctx, stopping); err != nil || stage == model.HostUndoing {
		return err
	}
	if len(t.Journal.Restarted) > stoppedBefore {
		if err := t.agent.baselines.ExcuseStops(ctx); err != nil {
			return step.FinalIfRefused(err)
		}
	}
	return t.armNetwork()
}

// stayDown repeats the safety checks (Outage.Gate) while a lock or an inhibitor delays the turn. If the checks
// now fail, it repeats shutDown.
func (t *turn) stayDown(ctx context.Context, out agent.Scope, stage model.HostStage) error {
	if err := t.PassGate(ctx, out, false); !step.IsFailure(err) {
		return err
	}
	return t.shutDown(ctx, out, stage, "")
}
