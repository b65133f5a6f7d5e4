package agent

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// task is one effect that runs beside the main loop. There is at most one in each lane.
type task struct {
	ledger.Picture // the records at the task's start
	effect         rollout.Effect
	stage          string // see stageOf
	cancel         context.CancelFunc
	done           chan struct{}

	why     atomic.Pointer[string] // the reason for waiting, shown in the status
	serving atomic.Bool            // in a maintenance, the host may be back in service

	// The following fields are valid once done is closed.
	outcome rollout.Action // the command that ends the effect, if any
	survey  drive.Survey
	err     error
	ended   time.Time
	used    bool // the loop has seen the result
}

// lane is the place of a task. Each run has one for this host's part, and one for the effects of rollout.Dispatch.
type lane struct {
	run      string
	dispatch bool
}

func laneOf(up *model.Upgrade, effect rollout.Effect) lane {
	return lane{up.ID, hostrun.Dispatched(up) && (effect == rollout.Survey || effect == rollout.WatchFirst)}
}

// stageIn is like stageOf for a task in any lane.
func (a *Agent) stageIn(l lane, p ledger.Picture) string {
	up := p.ByID(l.run)
	switch {
	case up == nil:
		return ""
	case l.dispatch:
		return fmt.Sprint(up.RunID(), up.Phase, hostrun.Baking(up), a.Raft.Leading())
	case (up.Phase == model.PhaseChecking || verifiesHosts(up)) && a.turnRun(p) != nil:
		return "" // the checks start over after the other run's turn
	}
	return a.stageOf(up)
}

// stageOf returns a key for the state of the record that a task belongs to. The task is obsolete when the key
// changes.
func (a *Agent) stageOf(up *model.Upgrade) string {
	switch {
	case kind.Of(up).MovesCluster:
		return ""
	case a.hasTurn(up):
		row := up.Member(a.Self.ID)
		return fmt.Sprint(a.turnKey(up), row.Step, row.Checked)
	case up.Phase == model.PhaseChecking, verifiesHosts(up):
		return fmt.Sprint(up.RunID(), up.Phase, up.ServiceBackups)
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

func (t *task) running() bool {
	select {
	case <-t.done:
		return false
	default:
		return true
	}
}

// setWaiting sets the task's reason for waiting; "" clears it.
func (t *task) setWaiting(why string) { t.why.Store(&why) }

// Tend cancels the tasks that the records no longer ask for. The main loop calls it in each iteration.
func (a *Agent) Tend(p ledger.Picture) {
	for l, t := range a.tasks {
		if t.stage != a.stageIn(l, p) {
			a.discard(t)
		}
	}
}

// discard cancels a task, and forgets it once it has ended.
func (a *Agent) discard(t *task) {
	t.cancel()
	t.stage = "obsolete"
	if !t.running() {
		delete(a.tasks, laneOf(t.Upgrade, t.effect))
	}
}

// endingTurn reports whether a cancelled task of an earlier turn still runs.
func (a *Agent) endingTurn() bool {
	for _, t := range a.tasks {
		if t.stage == "obsolete" && a.hasTurn(t.Upgrade) && t.running() {
			return true
		}
	}
	return false
}

// run starts the task for an effect unless it was started before, and returns it once it has
// succeeded. Until then the error is drive.ErrPending.
func (a *Agent) run(ctx context.Context, p ledger.Picture, effect rollout.Effect, work func(context.Context, *task) error) (*task, error) {
	l := laneOf(p.Upgrade, effect)
	stage := a.stageIn(l, p)
	if t := a.tasks[l]; t != nil && (t.stage != stage || t.effect != effect) {
		a.discard(t)
		if a.tasks[l] != nil {
			return nil, drive.ErrPending
		}
	}
	if a.endingTurn() {
		return nil, drive.ErrPending
	}
	if a.tasks[l] == nil {
		a.tasks[l] = a.startTask(ctx, p, effect, stage, work)
	}
	t := a.tasks[l]
	switch {
	case t.running():
		if why := t.why.Load(); why != nil {
			a.explain(ctx, p.Upgrade, effect, *why)
		}
		return nil, drive.ErrPending
	case t.err == nil:
		return t, nil
	case t.used:
		return nil, a.retry(t)
	}
	t.used = true
	a.explain(ctx, p.Upgrade, effect, ledger.Brief(t.err))
	return nil, t.err
}

func (a *Agent) startTask(ctx context.Context, p ledger.Picture, effect rollout.Effect, stage string, work func(context.Context, *task) error) *task {
	ctx, cancel := context.WithCancel(ctx)
	t := &task{Picture: p, effect: effect, stage: stage, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer a.Wake()
		defer close(t.done)
		t.err, t.ended = work(ctx, t), time.Now()
	}()
	return t
}

// retry lets the main loop start a task again, after a pause.
func (a *Agent) retry(t *task) error {
	if left := a.Poll/2 - time.Since(t.ended); left > 0 {
		time.AfterFunc(left, a.Wake)
		return drive.ErrPending
	}
	a.discard(t)
	a.Wake()
	return drive.ErrPending
}

// conclude proposes the outcome of a task. It first waits until the record shows the current state of the
// instances. Otherwise the decision tables would see a finished host with its old image, and treat it as
// reverted.
func (a *Agent) conclude(ctx context.Context, p ledger.Picture, t *task) error {
	if t.outcome.Op == "" {
		return nil
	}
	if recorded := p.Members[a.Self.ID].Services; !reflect.DeepEqual(recorded, a.Reported(recorded)) {
		a.Wake()
		return drive.ErrPending
	}
	propose := func() error { return a.ledger.Propose(ctx, t.outcome.Op, t.outcome.Body) }
	prefix := "service-"
	if kind.Of(p.Upgrade).TakesHost {
		prefix = "host-"
	}
	if step, is := t.outcome.Body.(fsm.TurnStep); is && slices.Contains(slices.Concat(crash.TurnPoints(), crash.HostTurnPoints()), prefix+string(step.To)) {
		return crash.Point(prefix+string(step.To), propose)
	}
	return propose()
}

// explain records why this member's turn or the completion is waiting, so that every member can show it. The
// record holds one reason, so in a wave only the first host records its reason.
func (a *Agent) explain(ctx context.Context, up *model.Upgrade, effect rollout.Effect, why string) {
	if hostrun.Dispatched(up) && a.hasTurn(up) {
		a.explainRow(ctx, up, why)
		return
	}
	key := rollout.WaitKey(up, true)
	speaks := a.hasTurn(up) && up.Turn.Member == a.Self.ID || effect == rollout.Confirm || effect == rollout.WatchFirst
	if !speaks || up.Wait.For == key && up.Wait.Why == why || up.Wait.For != key && why == "" {
		return
	}
	w := model.Wait{For: key, Why: why, Passed: a.clock.Passed(up.Wait, key, time.Now())}
	if up.Wait.For == key {
		w.Passed = max(w.Passed, up.Wait.Passed)
	}
	if err := ledger.IgnoreConflict(a.ledger.Propose(ctx, fsm.OpUpgradeWait, fsm.UpgradeWait{ID: up.ID, Wait: w})); err != nil && ctx.Err() == nil {
		a.Log.Warn("could not record what the turn waits for", "waiting", why, "error", err)
	}
}

// explainRow is explain for a run in which each host records its own reason.
func (a *Agent) explainRow(ctx context.Context, up *model.Upgrade, why string) {
	row := *up.Member(a.Self.ID)
	if row.Waits == why || row.Overdue || row.Waits == rollout.Silent(a.Self.Name) { // the leader clears those
		return
	}
	if err := ledger.IgnoreConflict(a.ledger.Propose(ctx, fsm.OpHostWait, fsm.WaitOf(up, row, why))); err != nil && ctx.Err() == nil {
		a.Log.Warn("could not record what the turn waits for", "waiting", why, "error", err)
	}
}

// sleep waits for d, and returns early with the error of ctx.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
