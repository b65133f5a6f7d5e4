package upgrader

import (
	"context"
	"errors"
	"log/slog"

	"github.com/theseusd/theseus/store/fsm"
)

// troubles logs the loop's errors without repeating them. An error is logged again only after a
// pass without errors. It is not safe for concurrent use.
type troubles struct {
	log    *slog.Logger
	failed bool              // this pass had an error
	before bool              // the previous pass had an error
	logged map[string]string // the last error by task
}

func newTroubles(log *slog.Logger) *troubles {
	return &troubles{log: log, logged: map[string]string{}}
}

// begin marks the start of a pass.
func (t *troubles) begin() {
	if !t.failed {
		clear(t.logged)
	}
	t.before, t.failed = t.failed, false
}

// persistent reports whether two passes in a row had errors. The loop must then slow down, because even a
// refused command adds a log entry, which would wake the loop again immediately.
func (t *troubles) persistent() bool { return t.failed && t.before }

// note logs a task's error, unless it is nil or ctx is done. A conflict is logged only if it
// persists, since it usually means that the work is already done or no longer needed.
func (t *troubles) note(ctx context.Context, what string, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	t.failed = true
	if errors.Is(err, fsm.ErrConflict) && !t.before {
		return
	}
	if t.logged[what] != err.Error() {
		t.logged[what] = err.Error()
		t.log.Warn("an upgrade task failed", "error", err)
	}
}
