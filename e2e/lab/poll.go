package lab

import (
	"context"
	"fmt"
	"time"
)

// LookEvery is the polling interval.
const LookEvery = 100 * time.Millisecond

// Until polls until cond holds. An error from cond does not stop it. If ctx ends first, the error includes
// what and cond's last error.
func Until(ctx context.Context, what string, cond func() (bool, error)) error {
	tick := time.NewTicker(LookEvery)
	defer tick.Stop()
	var last error
	for {
		ok, err := cond()
		if ok {
			return nil
		}
		if last == nil || ctx.Err() == nil { // keep the last error that ctx did not cause
			last = err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			if last != nil {
				return fmt.Errorf("wait for %s: %w: %w", what, context.Cause(ctx), last)
			}
			return fmt.Errorf("wait for %s: %w", what, context.Cause(ctx))
		}
	}
}
