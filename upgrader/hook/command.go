package hook

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/theseusd/theseus/internal/child"
	"github.com/theseusd/theseus/internal/scrub"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const (
	// limit is how long a hook may take.
	limit = time.Minute
	// grace is how long what a hook has started may hold its output open.
	grace = time.Second
	// kept is how much of a hook's output is told, in bytes, of its beginning and its end.
	kept = 1 << 10
)

// run runs a hook to its end. What it has started is gone then.
func (r *Runner) run(ctx context.Context, which, path string, t turn) error {
	r.Busy(limit + 2*grace)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	said := child.Keep(kept)
	cmd := exec.CommandContext(ctx, path)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", said, said
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "THESEUS_HOOK=" + which, "THESEUS_MEMBER=" + r.Self.Name,
		"THESEUS_FROM=" + t.From, "THESEUS_TO=" + t.To}
	end, err := child.Start(cmd, child.Bounds{Grace: grace})
	if err == nil {
		err = cmd.Wait()
		end()
	}
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay) && cmd.ProcessState.Success():
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		err = fmt.Errorf("no end within %s", rollout.Span(limit))
	}
	return fmt.Errorf("%s hook %s: %w%s", which, path, err, scrub.Output(said.String()))
}
