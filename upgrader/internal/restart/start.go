package restart

import (
	"context"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Jobs creates and cancels jobs.
type Jobs interface {
	Trigger(ctx context.Context, action, by, reason string) (j model.Job, made bool, err error)
	Cancel(ctx context.Context, id, by string) (model.Job, error)
}

// withoutQuorum begins the reason of a job whose creator accepts a short loss of the quorum.
const withoutQuorum = "ignoring the quorum, "

func ignoresQuorum(j model.Job) bool { return strings.HasPrefix(j.Reason, withoutQuorum) }

// Start checks every member and creates the job, in place of an earlier one that failed.
func (r *Restarter) Start(ctx context.Context, jobs Jobs, by string, ignoreQuorum bool) (model.Job, error) {
	if err := r.Cluster.ReadIndex(ctx); err != nil {
		return model.Job{}, err
	}
	last, err := r.Last()
	if err != nil {
		return model.Job{}, err
	}
	if Active(last) {
		return model.Job{}, model.Problemf(model.Conflict, "a rolling restart is in progress: follow it with `theseus jobs log %s --follow`, or stop it with `theseus jobs cancel %[1]s`", last.ID)
	}
	if err := r.check(ctx, ignoreQuorum); err != nil {
		return model.Job{}, err
	}
	if last != nil && last.State == model.JobFailed {
		if _, err := jobs.Cancel(ctx, last.ID, by); err != nil {
			return model.Job{}, err
		}
	}
	reason := "asked for by " + by
	if ignoreQuorum {
		reason = withoutQuorum + reason
	}
	j, _, err := jobs.Trigger(ctx, Action, by, reason)
	return j, err
}
