package agent

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Task is one effect that runs beside the main loop. There is at most one in each lane.
type Task struct {
	ledger.Picture                // the records at the task's start
	Upgrade        *model.Upgrade // its run in those records; nil if it belongs to none
	*local.Config
	Monitor  *Monitor
	executor *Executor

	Effect rollout.Effect
	Stage  string // see stageOf
	cancel context.CancelFunc
	done   chan struct{}

	why atomic.Pointer[string] // the reason for waiting, shown in the status

	// The following fields are valid once done is closed.
	Outcome rollout.Action // the command that ends the effect, if any
	survey  drive.Survey
	Err     error
	Ended   time.Time
	Used    bool // the loop has seen the result
}

// Work is the function of a Task.
type Work func(context.Context, *Task) error

// NewTask returns a task for steps that the caller runs itself. Nobody sees its reasons for waiting.
func (e *Executor) NewTask(p ledger.Picture, up *model.Upgrade) *Task {
	return &Task{Picture: p, Upgrade: up, Config: e.Config, Monitor: e.Monitor, executor: e, done: make(chan struct{})}
}

// StartTask runs work in the background, and wakes the main loop at its end.
func (e *Executor) StartTask(ctx context.Context, p ledger.Picture, up *model.Upgrade,
	effect rollout.Effect, stage string, work Work) *Task {
	t := e.NewTask(p, up)
	t.Effect, t.Stage = effect, stage
	ctx, t.cancel = context.WithCancel(ctx)
	go func() {
		defer e.Loop.Wake()
		defer close(t.done)
		t.Err = work(ctx, t)
		t.Ended = time.Now()
	}()
	return t
}

// Discard cancels the task for good, and reports whether it has ended. Only the main loop calls it.
func (t *Task) Discard() (ended bool) {
	t.cancel()
	t.Stage = obsolete
	return !t.Running()
}

// obsolete is the Stage of a discarded task.
const obsolete = "obsolete"

// Waiting returns the task's reason for waiting, or nil if it has never set one.
func (t *Task) Waiting() *string { return t.why.Load() }

// Announce sets the task's reason for waiting, and has the main loop record it.
func (t *Task) Announce(why string) {
	if old := t.why.Swap(&why); old == nil || *old != why {
		t.Loop.Wake()
	}
}

// Await repeats try while it returns a failure that is not final, for at most limit, and returns its
// last error. A service is often ready within milliseconds, so the pause starts short and grows.
func (t *Task) Await(ctx context.Context, limit time.Duration, what string, try func() (final bool, err error)) error {
	began := time.Now()
	defer t.SetWaiting("")
	for announced := false; ; {
		final, err := try()
		if step.Retryable(err) {
			return err
		}
		waited := time.Since(began)
		if err == nil || final || waited >= limit || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), err)
		}
		if waited >= 3*t.Poll && !announced {
			t.Announce(fmt.Sprintf("%s waits up to %s for %s: %v", t.Self.Name, timetext.Span(limit), what, err))
			announced = true
		}
		if err := sleep.OrErr(ctx, min(max(waited/4, t.Poll/50), t.Poll, limit-waited)); err != nil {
			return err
		}
	}
}

// StepTo returns the command that moves this host's turn to another step.
func (t *Task) StepTo(row model.Progress, end step.Ending) rollout.Action {
	if kind.Of(t.Upgrade).TakesHost {
		row.Host = cmp.Or(row.Host, &model.HostWork{}) // a kind need not record any work
	}
	note := strings.TrimSuffix(kind.StepWord(string(end.To), row.Host)+": "+end.Text(), ": ")
	c := fsm.TurnStep{ID: t.Upgrade.ID, Member: t.Self.ID, Attempt: row.Attempt, From: row.Step, To: end.To, Boot: t.Self.Boot,
		Note: t.Self.Name + ": " + note, Failed: end.Blame, LeftUnhealthy: end.LeftUnhealthy}
	c.Reason, c.Fault = rollout.Recordable(t.Upgrade, end.Reason, end.Fault)
	return rollout.Action{Op: fsm.OpTurnStep, Body: c}
}

// SetChecked makes the result of this host's checks the task's outcome. Any finding fails them.
func (t *Task) SetChecked(ranks map[string]int, findings []string) {
	note := t.Self.Name + ": passed its checks"
	if len(findings) > 0 {
		note = fmt.Sprintf("%s: failed its checks, %s", t.Self.Name, model.Counted(len(findings), "finding"))
	}
	t.Outcome = rollout.Action{Op: fsm.OpUpgradeChecked,
		Body: fsm.UpgradeChecked{ID: t.Upgrade.ID, Run: t.Upgrade.Runs, Member: t.Self.ID, Findings: findings, Ranks: ranks, Note: note}}
}

// SetVerified makes this host's verification the task's outcome.
func (t *Task) SetVerified() {
	t.Outcome = rollout.Action{Op: fsm.OpUpgradeVerified,
		Body: fsm.UpgradeMember{ID: t.Upgrade.ID, Member: t.Self.ID, Note: t.Self.Name + ": verified"}}
}

// Running reports whether the work has not ended yet.
func (t *Task) Running() bool {
	select {
	case <-t.done:
		return false
	default:
		return true
	}
}

// SetWaiting sets the task's reason for waiting; "" clears it.
func (t *Task) SetWaiting(why string) { t.why.Store(&why) }

// OwnMaintenance returns the maintenance of this host at the task's start, or nil.
func (t *Task) OwnMaintenance() *model.Maintenance { return t.MaintenanceOf(t.Self.ID) }
