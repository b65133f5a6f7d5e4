package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/stage"
)

// translated converts the lower layers' sentinel errors to model.Problem. An error that it leaves unchanged
// is treated as an internal error.
func translated(err error) error {
	if p, ok := errors.AsType[*model.Problem](err); ok {
		return p
	}
	for _, row := range []struct {
		err  error
		kind model.Kind
	}{
		{fsm.ErrNotFound, model.NotFound},
		{fsm.ErrExists, model.Conflict},
		{fsm.ErrConflict, model.Conflict},
		{fsm.ErrInvalid, model.Malformed},
		{fsm.ErrGate, model.Conflict},
	} {
		if errors.Is(err, row.err) {
			return model.Problemf(row.kind, "%v", err)
		}
	}
	var stopped *store.StoppedError
	var gap *stage.Gap
	switch {
	case errors.As(err, &stopped):
		return stoppedProblem(stopped)
	case errors.Is(err, fsm.ErrStale):
		return model.Problemf(model.Conflict, "another attempt of this job has started, or the job has ended: writes of this attempt are refused")
	case errors.Is(err, fsm.ErrHeld):
		return heldRefused()
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return model.Problemf(model.Unavailable, "the cluster did not answer in time: %v; try again", err)
	case errors.As(err, &gap):
		return gapRefused(gap)
	}
	return err
}

// stoppedProblem is the response of a member whose store has stopped (S11).
func stoppedProblem(stopped *store.StoppedError) error {
	return model.Problemf(model.Unavailable, "this member has %v; ask another member; %s", stopped, stopped.Remedy())
}

// heldRefused is the response to a write that a migration blocks. Its Retry-After is long, because a
// migration lasts longer than an election.
func heldRefused() error {
	return &rest.Refusal{Status: http.StatusServiceUnavailable, Header: map[string]string{"Retry-After": "10"},
		Message: "the upgrade is migrating the data, and other writes are refused until that is done: reads are served, and `theseus system upgrade progress` shows the progress"}
}
