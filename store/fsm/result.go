package fsm

import (
	"cmp"
	"errors"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// This file records the result of a try before later commands overwrite its sources. See model.RunResult.

// changeResult changes a copy of a run's result, because a View may share the stored one.
func changeResult(u *model.Upgrade, change func(*model.RunResult)) {
	result := *cmp.Or(u.Result, &model.RunResult{})
	change(&result)
	u.Result = &result
}

// keepResult is called when a try ends, and again when it leaves the record.
func keepResult(e entry, u *model.Upgrade) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.keepsResults {
		return err
	}
	if err := keepFailedMigration(e, u); err != nil {
		return err
	}
	recorded := u.Result != nil && u.Result.LeftOut != nil
	if recorded || !kind.Of(u).TakesHost {
		return nil
	}
	reasons, err := NewView(e.tx).LeftOutReasons(u)
	changeResult(u, func(r *model.RunResult) { r.LeftOut = &reasons })
	return err
}

// keepFailedMigration records the error of a run's job, if that has failed. Jobs are canceled and forgotten apart from their runs.
func keepFailedMigration(e entry, u *model.Upgrade) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.keepsResults || u.Job == "" {
		return err
	}
	j, err := NewView(e.tx).Job(u.Job)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if err != nil || j.State != model.JobFailed {
		return err
	}
	changeResult(u, func(r *model.RunResult) {
		r.Migration = &model.FailedMigration{Name: j.Action, Job: j.ID, Error: j.Error}
	})
	return nil
}

// keepRollbackCause records the failure that precedes a rollback, which clears the run's final state. cause is that of an
// automatic rollback.
func keepRollbackCause(b behaviour, u *model.Upgrade, cause string) {
	first := u.Result == nil || u.Result.Cause == "" // a second rollback follows the failure of the first
	if u.Phase == model.PhaseFailed {
		cause = cmp.Or(cause, u.Final)
	}
	if b.keepsResults && first {
		changeResult(u, func(r *model.RunResult) { r.Cause = cause })
	}
}

// keepFailure records the failure in a row, which a rollback clears.
func keepFailure(u *model.Upgrade, row *model.Progress, failure model.Failure) {
	if !u.KeepsResult() || row.Reason == "" {
		return
	}
	failure.Member = row.ID
	failure.Cause = row.Reason
	changeResult(u, func(r *model.RunResult) { r.Failures = append(slices.Clip(r.Failures), failure) })
}
