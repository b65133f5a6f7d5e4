package agent

import (
	"cmp"
	"context"
	"errors"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Turn carries out this host's turn in a run of any kind, one step in each task. A new process resumes the turn from
// the record and the journal, so every step may be repeated.
type Turn struct {
	*Outage
	Row model.Progress
	job Job
}

// NewTurn returns this host's turn in the run of an outage's task.
func NewTurn(o *Outage, job Job) *Turn {
	return &Turn{Outage: o, Row: *o.Upgrade.Member(o.Self.ID), job: job}
}

var turnSteps = map[rollout.Effect]func(*Turn, context.Context) error{
	rollout.Arm:   (*Turn).arm,
	rollout.Drain: (*Turn).withdraw,
	rollout.Swap:  (*Turn).carryOut,
	rollout.Watch: (*Turn).watch,
}

// Execute runs the step of the task's effect, and sets the task's outcome if the step ends.
func (t *Turn) Execute(ctx context.Context) error {
	err := t.job.Failed()
	if err == nil {
		err = turnSteps[t.Effect](t, ctx)
	}
	if step.IsFailure(err) && ctx.Err() == nil { // a command that was cancelled has not failed
		err = t.job.Undo(ctx, err)
	}
	if end, ok := errors.AsType[step.Ending](err); ok {
		t.Outcome = t.StepTo(t.Row, end)
		err = nil
	}
	return cmp.Or(ctx.Err(), err)
}

func (t *Turn) arm(ctx context.Context) error {
	if err := t.job.Ready(ctx); err != nil {
		return err
	}
	t.executor.mu.Lock()
	defer t.executor.mu.Unlock()
	t.executor.prepared = t.TurnKey(t.Upgrade)
	return nil
}

// withdraw passes the gate, drains the services, and hands over their leaderships.
func (t *Turn) withdraw(ctx context.Context) error {
	out, err := t.job.Expect(ctx)
	if err != nil {
		return err
	}
	if err := t.expectClients(ctx); err != nil {
		return err
	}
	if err := t.expectOwnTest(ctx); err != nil {
		return err
	}
	if err := t.job.Admit(ctx, out); err != nil {
		return t.GiveBack(err)
	}
	if err := t.CheckAndTakeOut(ctx, out); err != nil {
		return err
	}
	if err := t.expectOwnTestDrained(ctx); err != nil {
		return err
	}
	return step.Ending{To: model.StepLeaving}
}

// CheckAndTakeOut is Outage.TakeOut with the job's steps in between.
func (t *Turn) CheckAndTakeOut(ctx context.Context, out Scope) (err error) {
	if t.Alone(ctx) {
		return t.drainAlone(ctx, out)
	}
	if err := t.job.BeforeDrain(ctx, out); err != nil {
		return err
	}
	if err := t.drainAll(ctx, out.Services); err != nil {
		return err
	}
	if out, err = t.job.BeforeHandOver(ctx, out); err != nil {
		return err
	}
	if err := t.handOverAll(ctx, out); err != nil {
		return err
	}
	return t.job.AfterHandOver(ctx)
}

// GiveBack turns the failure of a gate into the ending that gives the turn back.
func (t *Turn) GiveBack(gate error) error {
	if !step.IsFailure(gate) {
		return gate
	}
	return step.Ending{To: rollout.GivenBack(t.Upgrade, t.Self.ID), Reason: gate.Error()}
}

// carryOut does the work, and waits until the services are healthy.
func (t *Turn) carryOut(ctx context.Context) error {
	if err := t.job.Perform(ctx); err != nil {
		return err
	}
	if _, err := t.AwaitHealthy(ctx, false); err != nil {
		return err
	}
	result, err := t.job.Result(ctx)
	return cmp.Or[error](err, step.Ending{To: model.StepProbation, Reason: result})
}

func (t *Turn) watch(ctx context.Context) error {
	if err := t.job.BeforeProbation(ctx, t.Row.Boot != t.Self.Boot); err != nil {
		return err
	}
	back := t.Upgrade.Turn.Back
	if err := t.BringBack(ctx, !back); err != nil {
		return err
	}
	if back {
		return step.Ending{To: model.StepReverted}
	}
	return step.Ending{To: model.StepDone}
}

// BringBack runs the probation and the undrain, after the work or its undo.
func (t *Turn) BringBack(ctx context.Context, others bool) error {
	if err := t.probation(ctx, others); err != nil {
		return err
	}
	if err := t.awaitClients(ctx); err != nil {
		return err
	}
	if err := t.awaitOwnTest(ctx, false); err != nil {
		return err
	}
	if err := t.job.Approve(ctx, false); err != nil {
		return err
	}
	if err := t.Undrain(ctx); err != nil {
		return step.Blameless(err)
	}
	if err := t.awaitClients(ctx); err != nil { // a drain hides some faults
		return err
	}
	if err := t.awaitOwnTest(ctx, true); err != nil {
		return err
	}
	return t.job.Approve(ctx, true)
}
