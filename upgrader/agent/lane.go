package agent

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// lane is the place of a task. Each run has one for this host's part, and one for the effects of rollout.Dispatch.
type lane struct {
	run      string
	dispatch bool
}

func laneOf(up *model.Upgrade, effect rollout.Effect) lane {
	ofLeader := effect == rollout.Survey || effect == rollout.WatchFirst
	return lane{up.ID, ofLeader && kind.Dispatched(up)}
}

// stageIn is like stageOf for a task in any lane.
func (e *Executor) stageIn(l lane, p ledger.Picture) string {
	up := p.ByID(l.run)
	switch {
	case up == nil:
		return ""
	case l.dispatch:
		return fmt.Sprint(up.RunID(), up.Phase, spec.Baking(up), e.Cluster.Leading())
	case (up.Phase == model.PhaseChecking || verifiesHosts(up)) && e.isDisturbed(p, up):
		return "" // the checks start over after the other run's turn
	}
	return e.stageOf(up)
}

// stageOf returns a key for the state of the record that a task belongs to. The task is obsolete when the key
// changes.
func (e *Executor) stageOf(up *model.Upgrade) string {
	switch {
	case kind.Of(up).MovesCluster:
		return ""
	case e.HasTurn(up):
		row := up.Member(e.Self.ID)
		return fmt.Sprint(e.TurnKey(up), row.Step, row.Checked)
	case up.Phase == model.PhaseChecking, verifiesHosts(up):
		return fmt.Sprint(up.RunID(), up.Phase, up.ServiceBackups, up.DataCheck != nil)
	}
	rows := slices.Clone(up.Members)
	for i := range rows {
		rows[i].Host = nil // Host is a pointer, and its printed address would change the key on each read
	}
	return fmt.Sprint(up.RunID(), rollout.WaitKey(up, true), up.Turn != nil, up.Pass, rows)
}

// verifiesHosts reports whether each host of a run checks itself, which the results of the others must not interrupt.
func verifiesHosts(up *model.Upgrade) bool {
	return up.Phase == model.PhaseVerifying && kind.Of(up).TakesHost
}

// Tend cancels the tasks that the records no longer ask for. The main loop calls it in each iteration.
func (e *Executor) Tend(p ledger.Picture) {
	for l, t := range e.tasks {
		if t.Stage != e.stageIn(l, p) {
			e.discard(t)
		}
	}
}

// discard cancels a task, and forgets it once it has ended.
func (e *Executor) discard(t *Task) {
	if t.Discard() {
		delete(e.tasks, laneOf(t.Upgrade, t.Effect))
	}
}

// endingTurn reports whether a cancelled task of an earlier turn still runs.
func (e *Executor) endingTurn() bool {
	for _, t := range e.tasks {
		if t.Stage == obsolete && e.HasTurn(t.Upgrade) && t.Running() {
			return true
		}
	}
	return false
}

// run starts the task for an effect unless it was started before, and returns it once it has
// succeeded. Until then the error is drive.ErrPending.
func (e *Executor) run(ctx context.Context, p ledger.Picture, up *model.Upgrade, effect rollout.Effect, work Work) (*Task, error) {
	l := laneOf(up, effect)
	stage := e.stageIn(l, p)
	if t := e.tasks[l]; t != nil && (t.Stage != stage || t.Effect != effect) {
		e.discard(t)
		if e.tasks[l] != nil {
			return nil, drive.ErrPending
		}
	}
	if e.endingTurn() {
		return nil, drive.ErrPending
	}
	if e.tasks[l] == nil {
		e.tasks[l] = e.StartTask(ctx, p, up, effect, stage, work)
	}
	t := e.tasks[l]
	switch {
	case t.Running():
		if why := t.Waiting(); why != nil {
			e.explain(ctx, up, effect, *why)
		}
		return nil, drive.ErrPending
	case t.Err == nil:
		return t, nil
	case t.Used:
		return nil, e.retry(t)
	}
	t.Used = true
	e.explain(ctx, up, effect, ledger.Brief(t.Err))
	return nil, t.Err
}

// retry lets the main loop start a task again, after a pause.
func (e *Executor) retry(t *Task) error {
	if left := e.Poll/2 - time.Since(t.Ended); left > 0 {
		time.AfterFunc(left, e.Loop.Wake)
		return drive.ErrPending
	}
	e.discard(t)
	e.Loop.Wake()
	return drive.ErrPending
}

// conclude proposes the outcome of a task. It first waits until the record shows the current state of the
// instances. Otherwise the decision tables would see a finished host with its old image, and treat it as
// reverted.
func (e *Executor) conclude(ctx context.Context, p ledger.Picture, up *model.Upgrade, t *Task) error {
	if t.Outcome.Op == "" {
		return nil
	}
	if !e.Reported(p) {
		return drive.ErrPending
	}
	propose := func() error { return e.Propose(ctx, t.Outcome.Op, t.Outcome.Body) }
	prefix := "service-"
	if kind.Of(up).TakesHost {
		prefix = "host-"
	}
	move, moves := t.Outcome.Body.(fsm.TurnStep)
	if point := prefix + string(move.To); moves && slices.Contains(slices.Concat(crash.TurnPoints(), crash.HostTurnPoints()), point) {
		return crash.Point(point, propose)
	}
	return propose()
}

// Reported reports whether the record shows the current state of this host's instances. If not, it wakes the main
// loop, which then writes it.
func (e *Executor) Reported(p ledger.Picture) bool {
	recorded := p.Members[e.Self.ID].Services
	current := reflect.DeepEqual(recorded, e.Monitor.Reported(recorded))
	if !current {
		e.Loop.Wake()
	}
	return current
}

// explain records why this member's turn or the completion is waiting, so that every member can show it. The
// record holds one reason, so in a wave only the first host records its reason.
func (e *Executor) explain(ctx context.Context, up *model.Upgrade, effect rollout.Effect, why string) {
	if kind.Dispatched(up) && e.HasTurn(up) {
		e.explainRow(ctx, up, why)
		return
	}
	key := rollout.WaitKey(up, true)
	first := e.HasTurn(up) && up.Turn.Member == e.Self.ID
	speaks := first || effect == rollout.Confirm || effect == rollout.WatchFirst
	var recorded model.Wait
	if up.Wait.For == key {
		recorded = up.Wait
	}
	if !speaks || why == recorded.Why {
		return
	}
	if e.clockRun != up.RunID() { // the waits of two runs may have the same key
		e.clock, e.clockRun = rollout.Clock{}, up.RunID()
	}
	w := model.Wait{For: key, Why: why, Passed: max(e.clock.Passed(up.Wait, key, time.Now()), recorded.Passed)}
	e.recordWait(ctx, why, rollout.Action{Op: fsm.OpUpgradeWait, Body: fsm.UpgradeWait{ID: up.ID, Wait: w}})
}

// explainRow is explain for a run in which each host records its own reason.
func (e *Executor) explainRow(ctx context.Context, up *model.Upgrade, why string) {
	row := *up.Member(e.Self.ID)
	if row.Waits == why || row.Overdue || row.Waits == rollout.Silent(e.Self.Name) { // the leader clears those
		return
	}
	e.recordWait(ctx, why, rollout.Action{Op: fsm.OpHostWait, Body: fsm.WaitOf(up, row, why)})
}

func (e *Executor) recordWait(ctx context.Context, why string, wait rollout.Action) {
	if err := ledger.IgnoreConflict(e.Propose(ctx, wait.Op, wait.Body)); err != nil && ctx.Err() == nil {
		e.Log.Warn("could not record what the turn waits for", "waiting", why, "error", err)
	}
}

// yieldPolls is how long a host tries to begin its first turn before it lets other hosts try, in units of Config.Poll.
// The time doubles with each attempt.
const yieldPolls = 10

// yieldTurn gives an unclaimed turn of a dispatched run back if it has waited long enough for cause.
func (e *Executor) yieldTurn(ctx context.Context, up *model.Upgrade, cause error) error {
	if key := e.TurnKey(up); e.waitingTurn != key {
		e.waitingTurn = key
		e.waitingSince = time.Now()
	}
	row := *up.Member(e.Self.ID)
	patience := yieldPolls * e.Poll << min(row.Attempt-row.Before-1, 5)
	if time.Since(e.waitingSince) < min(patience, up.Options.Deadline/3) {
		return cause
	}
	back := e.NewTask(ledger.Picture{}, up).StepTo(row, step.Ending{To: model.StepWaiting, Reason: ledger.Brief(cause)})
	return e.Propose(ctx, back.Op, back.Body)
}
