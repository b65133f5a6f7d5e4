package agent

import (
	"cmp"
	"context"
	"time"

	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// Job is the part of a turn that its kind supplies. The methods are in the order of their calls. A failure of one leads to
// Undo, an ending moves the turn to its step, and any other error repeats the step.
type Job interface {
	// Ready returns an error while the turn should not be claimed. Waiting later would keep services out.
	Ready(ctx context.Context) error
	// Expect returns the services that the work is expected to stop.
	Expect(ctx context.Context) (Scope, error)
	// Admit is the gate. Its failure gives the turn back.
	Admit(ctx context.Context, out Scope) error
	BeforeDrain(ctx context.Context, out Scope) error
	// BeforeHandOver returns the part of out that may hand over.
	BeforeHandOver(ctx context.Context, out Scope) (Scope, error)
	AfterHandOver(ctx context.Context) error
	// Perform repeats the gate unless it has just passed, stops the services, does the work, and starts them.
	Perform(ctx context.Context) error
	// Observe probes the services. With others set, it also checks those that the work may have harmed.
	Observe(ctx context.Context, others bool) (Observation, error)
	HealthWait(ctx context.Context) (time.Duration, error)
	// Result verifies the work once the services are healthy, and describes it.
	Result(ctx context.Context) (string, error)
	// BeforeProbation is told whether the host may have rebooted since the work.
	BeforeProbation(ctx context.Context, newProcess bool) error
	// Approve is called before and after the undrain.
	Approve(ctx context.Context, undrained bool) error

	// Undo takes the work back as far as the kind can, and returns the turn's ending. It may save cause for Failed,
	// and the turn is then never resumed.
	Undo(ctx context.Context, cause error) error
	Failed() error
}

// BaseJob has the defaults of a Job in an outage of the whole host: all methods but Perform.
type BaseJob struct{ *Turn }

// Ready waits for the gate.
func (j BaseJob) Ready(ctx context.Context) error {
	out, err := j.job.Expect(ctx)
	if err == nil {
		err = j.PassGate(ctx, out, true)
	}
	if err != nil {
		return step.Retry(err)
	}
	return nil
}

// Expect stops nothing.
func (BaseJob) Expect(context.Context) (Scope, error) { return Scope{}, nil }

// Admit repeats the gate unless it has just passed.
func (j BaseJob) Admit(ctx context.Context, out Scope) error {
	if j.RecentlyCleared(out) {
		return nil
	}
	return j.PassGate(ctx, out, len(j.Journal.Drained) == 0)
}

// BeforeDrain does nothing.
func (BaseJob) BeforeDrain(context.Context, Scope) error { return nil }

// BeforeHandOver lets all of out hand over.
func (BaseJob) BeforeHandOver(_ context.Context, out Scope) (Scope, error) { return out, nil }

// AfterHandOver does nothing.
func (BaseJob) AfterHandOver(context.Context) error { return nil }

// Observe probes every service of the host.
func (j BaseJob) Observe(ctx context.Context, _ bool) (Observation, error) {
	all, bad, err := j.Monitor.ProbeAll(ctx)
	if err != nil {
		return Observation{Reading: bad}, err
	}
	return Observation{Running: all}, nil
}

// HealthWait returns the run's health-wait, or else the longest timeout of the host's services.
func (j BaseJob) HealthWait(ctx context.Context) (limit time.Duration, err error) {
	services, err := j.Host.Services(ctx)
	for _, s := range services {
		limit = max(limit, s.Timeout)
	}
	return cmp.Or(HealthWaitOf(j.Options), limit), err
}

// Result has nothing to say.
func (BaseJob) Result(context.Context) (string, error) { return "", nil }

// BeforeProbation runs the after-start commands again in a new process.
func (j BaseJob) BeforeProbation(ctx context.Context, newProcess bool) error {
	if !newProcess {
		return nil
	}
	if err := j.OweAfterStart(ctx); err != nil {
		return err
	}
	return j.Start(ctx)
}

// Approve has no objection.
func (BaseJob) Approve(context.Context, bool) error { return nil }

// Undo takes nothing back, and fails the turn. Executor.TidyHost then starts the stopped services.
func (j BaseJob) Undo(_ context.Context, cause error) error {
	if err := j.SaveFailure(cause); err != nil {
		return err
	}
	return j.FailedEnding()
}

// FailedEnding ends the turn with the failure that SaveFailure has kept.
func (j BaseJob) FailedEnding() step.Ending {
	failure := step.Detailed{Cause: j.Journal.Failure, Remedy: j.Journal.Remedy}
	return step.Ending{To: model.StepFailed, Reason: failure.Reason(), Fault: j.Journal.Fault}
}

// SaveFailure keeps the first cause for Failed.
func (j BaseJob) SaveFailure(cause error) error {
	if j.Journal.Failure != "" {
		return nil
	}
	details := step.DetailsOf(cause)
	j.Journal.Failure = details.Cause
	j.Journal.Remedy = details.Remedy
	j.Journal.Fault = details.Fault
	j.Log.Warn("the turn of this host has failed", "reason", cause)
	return crash.Point("host-fail", j.Save)
}

// Failed returns the cause that SaveFailure has kept.
func (j BaseJob) Failed() error { return step.FailureOf(j.Journal.Failure) }
