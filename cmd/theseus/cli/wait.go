package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// waitLimit is the cause with which --max-wait ends a command's context.
type waitLimit time.Duration

func (l waitLimit) Error() string { return fmt.Sprintf("gave up after %s", time.Duration(l)) }

func (waitLimit) Unwrap() error { return context.DeadlineExceeded }

// maxWaitError is the error of a command that reached --max-wait. Its text says how the operation stands.
type maxWaitError struct{ text string }

func (e *maxWaitError) Error() string { return e.text }

// Unwrap returns a timeout error, so that the command exits with the code for timeouts.
func (e *maxWaitError) Unwrap() error { return context.DeadlineExceeded }

// SeeStatus is the advice of a command that does not know how its operation stands.
const SeeStatus = "see theseus system upgrade status"

// MaxWait adds --max-wait, and returns a function that runs a command's work under that limit.
func MaxWait(f *pflag.FlagSet) func(c *cobra.Command, do func() error) error {
	limit := Duration(f, "max-wait", 0,
		"exit with code 124 after this time; a run that has started continues (0: no limit)")
	return func(c *cobra.Command, do func() error) error {
		if *limit < 0 {
			return Usage(c, fmt.Errorf("max-wait %s: expected 0 or more", *limit))
		}
		if *limit == 0 {
			return do()
		}
		ctx, cancel := context.WithTimeoutCause(c.Context(), *limit, waitLimit(*limit))
		defer cancel()
		c.SetContext(ctx)
		return GaveUp(ctx, do(), SeeStatus)
	}
}

// UnlessWaited returns err, unless --max-wait expired. It then returns a timeout error for an operation that
// continues, as the text in goes describes.
func UnlessWaited(ctx context.Context, err error, goes string) error {
	return describeTimeout(ctx, err, "still in progress", goes)
}

// GaveUp is like UnlessWaited for an operation that has not begun, or may not have. state says which.
func GaveUp(ctx context.Context, err error, state string) error {
	return describeTimeout(ctx, err, "gave up", state)
}

// describeTimeout keeps an earlier description, because the innermost caller knows the most.
func describeTimeout(ctx context.Context, err error, outcome, detail string) error {
	limit, expired := errors.AsType[waitLimit](context.Cause(ctx))
	if err == nil || !expired || as[*maxWaitError](err) {
		return err
	}
	return &maxWaitError{fmt.Sprintf("%s after %s: %s", outcome, time.Duration(limit), detail)}
}
