package self

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/internal/text/timetext"
)

const (
	// limit is the timeout for a hook.
	limit = time.Minute
	// grace is how long a hook's children may keep its output open.
	grace = time.Second
	// outputLimit is the number of bytes reported from the start and from the end of a hook's output.
	outputLimit = 1 << 10
)

// run runs a hook to completion, and kills any processes that it left.
func (r *Hooks) run(ctx context.Context, which, path string, t turn) error {
	r.Loop.Busy(limit + 2*grace)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	output := child.Keep(outputLimit)
	cmd := exec.CommandContext(ctx, path)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", output, output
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
		err = fmt.Errorf("timed out after %s", timetext.Span(limit))
	}
	return fmt.Errorf("%s hook %s: %w%s", which, path, err, scrub.Output(output.String()))
}
