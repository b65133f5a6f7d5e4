package self

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
)

// RestartJobs creates and cancels jobs.
type RestartJobs interface {
	Create(ctx context.Context, c fsm.JobMake) (model.Job, error)
	Cancel(ctx context.Context, id, by string) (model.Job, error)
}

// Start creates the restart job if every member is able to restart. The job replaces an earlier one that
// failed.
func (r *Restarter) Start(ctx context.Context, runner RestartJobs, by string, ignoreQuorum bool) (model.Job, error) {
	if err := r.Cluster.ReadIndex(ctx); err != nil {
		return model.Job{}, err
	}
	last, err := r.Last()
	if err != nil {
		return model.Job{}, err
	}
	if jobs.Active(last) {
		return model.Job{}, model.Problemf(model.Conflict, "a rolling restart is in progress: follow it with `theseus jobs log %s --follow`, or stop it with `theseus jobs cancel %[1]s`", last.ID)
	}
	if err := r.check(ctx, ignoreQuorum); err != nil {
		return model.Job{}, err
	}
	if last != nil && last.State == model.JobFailed {
		if _, err := runner.Cancel(ctx, last.ID, by); err != nil {
			return model.Job{}, err
		}
	}
	c := fsm.JobMake{Action: RestartAction, By: by, Reason: "asked for by " + by, IgnoreQuorum: ignoreQuorum}
	if ignoreQuorum {
		c.Reason = "ignoring the quorum, " + c.Reason
	}
	return runner.Create(ctx, c)
}
