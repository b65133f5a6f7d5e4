package agent

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Executor implements drive.Subject for the registered kinds.
type Executor struct {
	*local.Config
	Monitor *Monitor
	kinds   map[string]Kind // by spec.Kind.ID

	// Used by the main loop only.
	tasks     map[lane]*Task
	onceTasks map[string]*Task // by onceCommand.key
	clock     rollout.Clock    // measures how long the task has been waiting
	clockRun  string           // the run that clock belongs to

	// waitingTurn is the TurnKey of the last turn that could not begin, and waitingSince its first try.
	waitingTurn  string
	waitingSince time.Time

	hostBusy chan struct{} // holds a value while WithOutage or TidyHost runs

	mu         sync.Mutex // guards the fields below
	prepared   string     // the TurnKey of the turn that this member is ready for
	cleared    time.Time  // when a survey last allowed this host to stop its instance
	clearedFor Scope      // the services that this survey covered
}

// NewExecutor returns an Executor that answers other members. kinds is keyed by spec.Kind.ID.
func NewExecutor(c *local.Config, mon *Monitor, kinds map[string]Kind) *Executor {
	e := &Executor{Config: c, Monitor: mon, kinds: kinds,
		tasks: map[lane]*Task{}, onceTasks: map[string]*Task{}, hostBusy: make(chan struct{}, 1)}
	node.Handle(c.Cluster, pathOnce, e.answerOnce)
	node.Handle(c.Cluster, pathHandBack, e.answerHandBack)
	node.Handle(c.Cluster, pathStepAside, e.answerStepAside)
	return e
}

// KindOf returns the Kind of a run. For a kind that is not registered it returns one that refuses the start.
func (e *Executor) KindOf(up *model.Upgrade) Kind {
	if k := e.kinds[kind.Of(up).ID]; k != nil {
		return k
	}
	return unregistered{}
}

// Findings asks the Kind of a run, within the time for which an operator waits.
func (e *Executor) Findings(ctx context.Context, p ledger.Picture, up *model.Upgrade, o model.Options) []model.Finding {
	ctx, cancel := context.WithTimeout(ctx, QuestionLimit)
	defer cancel()
	found := e.KindOf(up).Findings(ctx, p, up, o)
	if kind.Of(up).TakesHost {
		found = append(found, e.wholeHostFindings(ctx, p, up, o)...)
	}
	return found
}

// Prepared implements drive.Subject.
func (e *Executor) Prepared(up *model.Upgrade) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.HasTurn(up) && e.prepared == e.TurnKey(up) {
		return up.TurnOf(e.Self.ID).Attempt
	}
	return 0
}

// Do implements drive.Subject.
func (e *Executor) Do(ctx context.Context, p ledger.Picture, up *model.Upgrade, action rollout.Action) error {
	k := e.KindOf(up)
	work := k.Work(action.Do)
	if turnSteps[action.Do] != nil {
		work = k.TakeTurn
	}
	if work == nil {
		return fmt.Errorf("perform the action %q for a service or host: %w", action.Do, drive.ErrNoEffect)
	}
	if action.Do == rollout.Recheck || action.Do == rollout.Confirm {
		return e.review(ctx, p, up, action.Do, work)
	}
	if e.isDisturbed(p, up) && action.Do != rollout.WatchFirst {
		return drive.ErrPending // a check would find the services stopped
	}
	if action.Do == rollout.BackUp && p.AwaitedWork(up, time.Now()) != "" {
		return drive.ErrPending
	}
	t, err := e.run(ctx, p, up, action.Do, work)
	if err != nil && !errors.Is(err, drive.ErrPending) && action.Do == rollout.Arm && kind.Dispatched(up) {
		return e.yieldTurn(ctx, up, err)
	}
	if err != nil {
		return err
	}
	if t.passedBeforeDamage() {
		return e.retry(t)
	}
	return e.conclude(ctx, p, up, t)
}

// isDisturbed reports whether this host has a turn in another run, which may affect up.
func (e *Executor) isDisturbed(p ledger.Picture, up *model.Upgrade) bool {
	busy := e.TurnRun(p)
	return busy != nil && busy.ID != up.ID && p.InTurn(e.Self.ID, up)
}

// review is Do for the probes during the soak (the effect Recheck) and at its end (Confirm). Only a fresh verdict counts.
func (e *Executor) review(ctx context.Context, p ledger.Picture, up *model.Upgrade, effect rollout.Effect, work Work) error {
	t, err := e.run(ctx, p, up, effect, work)
	if err != nil {
		return err
	}
	if t.Outcome.Op == "" || time.Since(t.Ended) > AnswerAge {
		return e.retry(t)
	}
	return e.conclude(ctx, p, up, t)
}

// Survey implements drive.Subject.
func (e *Executor) Survey(ctx context.Context, p ledger.Picture, up *model.Upgrade) (drive.Survey, error) {
	t, err := e.run(ctx, p, up, rollout.Survey, func(ctx context.Context, t *Task) error {
		t.survey = e.KindOf(up).Survey(ctx, t)
		return nil
	})
	if err != nil {
		return drive.Survey{}, err
	}
	stale := t.Used || time.Since(t.Ended) > AnswerAge
	t.Used = true
	if !stale {
		return t.survey, nil
	}
	return drive.Survey{}, e.retry(t)
}
