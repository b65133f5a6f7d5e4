package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// maxWaitError is the error of a command that reached --max-wait.
type maxWaitError struct {
	limit time.Duration
	goes  string // what continues in the background, and how to inspect it
}

func (e *maxWaitError) Error() string {
	if e.goes == "" {
		return fmt.Sprintf("still in progress after %s: see theseus system upgrade status", e.limit)
	}
	return fmt.Sprintf("still in progress after %s: %s", e.limit, e.goes)
}

// Unwrap returns a timeout error, so that the command exits with the code for timeouts.
func (e *maxWaitError) Unwrap() error { return context.DeadlineExceeded }

// MaxWait adds --max-wait, and returns a function that runs a command's work under that limit.
func MaxWait(f *pflag.FlagSet) func(c *cobra.Command, do func() error) error {
	limit := Duration(f, "max-wait", 0, "exit with code 124 after this time; the operation continues (0: no limit)")
	return func(c *cobra.Command, do func() error) error {
		if *limit < 0 {
			return Usage(c, fmt.Errorf("max-wait %s: expected 0 or more", *limit))
		}
		if *limit == 0 {
			return do()
		}
		ctx, cancel := context.WithTimeoutCause(c.Context(), *limit, &maxWaitError{limit: *limit})
		defer cancel()
		c.SetContext(ctx)
		return UnlessWaited(ctx, do(), "")
	}
}

// UnlessWaited returns err, unless --max-wait expired. It then returns a timeout error whose message includes
// the text in goes.
func UnlessWaited(ctx context.Context, err error, goes string) error {
	var timeout *maxWaitError
	if err == nil || errors.As(err, &timeout) || !errors.As(context.Cause(ctx), &timeout) {
		return err
	}
	return &maxWaitError{timeout.limit, goes}
}
