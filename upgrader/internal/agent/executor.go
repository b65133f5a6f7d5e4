package agent

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// executor carries out this host's turn in a run of any kind, one step in each task. A new process resumes the turn from
// the record and the journal, so every step may be repeated.
type executor struct {
	*outage
	row model.Progress
	job job
}

// job is the part of a turn that its kind supplies. The methods are in the order of their calls. A failure of one leads to
// undo, an ending moves the turn to its step, and any other error repeats the step.
type job interface {
	// ready returns an error while the turn should not be claimed. Waiting later would keep services out.
	ready(ctx context.Context) error
	// expect returns the services that the work is expected to stop.
	expect(ctx context.Context) (scope, error)
	// admit is the gate. Its failure gives the turn back.
	admit(ctx context.Context, out scope) error
	beforeDrain(ctx context.Context, out scope) error
	// beforeHandOver returns the part of out that may hand over.
	beforeHandOver(ctx context.Context, out scope) (scope, error)
	afterHandOver(ctx context.Context) error
	// perform repeats the gate unless it has just passed, stops the services, does the work, and starts them.
	perform(ctx context.Context) error
	// observe probes the services. With others set, it also checks those that the work may have harmed.
	observe(ctx context.Context, others bool) (observation, error)
	healthWait(ctx context.Context) (time.Duration, error)
	// result verifies the work once the services are healthy, and describes it.
	result(ctx context.Context) (string, error)
	// beforeProbation is told whether the host may have rebooted since the work.
	beforeProbation(ctx context.Context, newProcess bool) error
	// approve is called before and after the undrain.
	approve(ctx context.Context, undrained bool) error

	// undo takes the work back as far as the kind can, and returns the turn's ending. It may save cause for failed,
	// and the turn is then never resumed.
	undo(ctx context.Context, cause error) error
	failed() error
}

var turnSteps = map[rollout.Effect]func(*executor, context.Context) error{
	rollout.Arm:   (*executor).arm,
	rollout.Drain: (*executor).withdraw,
	rollout.Swap:  (*executor).carryOut,
	rollout.Watch: (*executor).watch,
}

// takeTurn is the task function of the effects in turnSteps.
func (a *Agent) takeTurn(ctx context.Context, t *task) error {
	up := t.Upgrade
	if !kind.Of(up).TakesHost {
		return newTurn(worker{a, t}).take(ctx)
	}
	return a.withOutage(ctx, t, a.turnKey(up), up.Options, func(o *outage) error {
		return newHostTurn(o, *up.Archive.Hosts).execute(ctx)
	})
}

// execute runs the step of the task's effect, and sets the task's outcome if the step ends.
func (e *executor) execute(ctx context.Context) error {
	err := e.job.failed()
	if err == nil {
		err = turnSteps[e.effect](e, ctx)
	}
	if isFailure(err) && ctx.Err() == nil { // a command that was cancelled has not failed
		err = e.job.undo(ctx, err)
	}
	if end, ok := errors.AsType[ending](err); ok {
		e.outcome = e.stepTo(e.row, end)
		err = nil
	}
	return cmp.Or(ctx.Err(), err)
}

func (e *executor) arm(ctx context.Context) error {
	if err := e.job.ready(ctx); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.prepared = e.turnKey(e.Upgrade)
	return nil
}

// withdraw passes the gate, drains the services, and hands over their leaderships.
func (e *executor) withdraw(ctx context.Context) error {
	out, err := e.job.expect(ctx)
	if err != nil {
		return err
	}
	if err := e.job.admit(ctx, out); err != nil {
		return e.giveBack(err)
	}
	if err := e.checkAndTakeOut(ctx, out); err != nil {
		return err
	}
	return ending{to: model.StepLeaving}
}

// checkAndTakeOut is outage.takeOut with the job's steps in between.
func (e *executor) checkAndTakeOut(ctx context.Context, out scope) (err error) {
	if err := e.job.beforeDrain(ctx, out); err != nil {
		return err
	}
	if err := e.drainAll(ctx, out.services); err != nil {
		return err
	}
	if out, err = e.job.beforeHandOver(ctx, out); err != nil {
		return err
	}
	if err := e.handOverAll(ctx, out); err != nil {
		return err
	}
	return e.job.afterHandOver(ctx)
}

// giveBack turns the failure of a gate into the ending that gives the turn back.
func (e *executor) giveBack(gate error) error {
	if !isFailure(gate) {
		return gate
	}
	return ending{to: rollout.GivenBack(e.Upgrade, e.Self.ID), reason: gate.Error()}
}

// carryOut does the work, and waits until the services are healthy.
func (e *executor) carryOut(ctx context.Context) error {
	if err := e.job.perform(ctx); err != nil {
		return err
	}
	if _, err := e.awaitHealthy(ctx, false); err != nil {
		return err
	}
	result, err := e.job.result(ctx)
	return cmp.Or[error](err, ending{to: model.StepProbation, reason: result})
}

func (e *executor) watch(ctx context.Context) error {
	if err := e.job.beforeProbation(ctx, e.row.Boot != e.Self.Boot); err != nil {
		return err
	}
	back := e.Upgrade.Turn.Back
	if err := e.bringBack(ctx, !back); err != nil {
		return err
	}
	if back {
		return ending{to: model.StepReverted}
	}
	return ending{to: model.StepDone}
}

// bringBack runs the probation and the undrain, after the work or its undo.
func (e *executor) bringBack(ctx context.Context, others bool) error {
	if err := e.probation(ctx, others); err != nil {
		return err
	}
	if err := e.job.approve(ctx, false); err != nil {
		return err
	}
	if err := e.undrain(ctx); err != nil {
		return blameless{err}
	}
	return e.job.approve(ctx, true)
}
