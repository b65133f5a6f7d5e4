package jobs

import (
	"context"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// ErrStale is returned to an attempt that has been superseded. The action must return without further
// changes.
var ErrStale = errors.New("another attempt has taken over the job")

// ErrAgain is returned by an action that has not failed but must be restarted. The job waits, and is taken
// again unless it is paused.
var ErrAgain = errors.New("the job will be restarted")

// linesKept limits the unsaved log lines. The oldest are dropped first.
const linesKept = 500

// Attempt gives an action access to its job, and records its progress. It belongs to the action's goroutine.
type Attempt struct {
	runner *Runner
	job    model.Job

	done, total int64
	checkpoint  string
	lines       []string // not saved yet
}

// Job returns the job as it was when the attempt began.
func (a *Attempt) Job() model.Job { return a.job }

// Checkpoint returns the position to continue from, or "" for the beginning.
func (a *Attempt) Checkpoint() string { return a.checkpoint }

// Log adds a line to the job's log. It is recorded by the next Save, or at the end of the attempt.
func (a *Attempt) Log(format string, args ...any) {
	a.lines = append(a.lines, fmt.Sprintf(format, args...))
	if surplus := len(a.lines) - linesKept; surplus > 0 {
		a.lines = a.lines[surplus:]
	}
}

// Save records the progress and the checkpoint from which the next attempt continues. Work before the
// checkpoint is not repeated, so it must already be written. After an error the action must return.
func (a *Attempt) Save(ctx context.Context, done, total int64, checkpoint string) error {
	a.done, a.total, a.checkpoint = done, total, checkpoint
	err := a.runner.propose(ctx, fsm.OpJobProgress, fsm.JobProgress{
		ID: a.job.ID, Epoch: a.job.Epoch, Done: done, Total: total, Checkpoint: checkpoint, Lines: a.lines})
	if errors.Is(err, fsm.ErrConflict) || errors.Is(err, fsm.ErrNotFound) {
		return ErrStale
	}
	if err != nil {
		return fmt.Errorf("save the job's progress: %w", err)
	}
	a.lines = nil
	return nil
}

// flush records the unsaved log lines.
func (a *Attempt) flush(ctx context.Context) error {
	if len(a.lines) == 0 {
		return nil
	}
	return a.Save(ctx, a.done, a.total, a.checkpoint)
}
