package turn

import (
	"context"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// addressWatch times the comparisons of one wait for the baseline, as far as floating addresses need that.
type addressWatch struct {
	poll        time.Duration
	until       time.Time // the end of the wait for a restarted mover; zero if the host has no such wait
	sharedSince time.Time // zero unless the last comparison has shown a shared address
}

// newAddressWatch lets only the first hosts of a patch wait for a mover, since they try the patch for the others.
func (t *turn) newAddressWatch(b Baseline, undrained bool) addressWatch {
	w := addressWatch{poll: t.Poll}
	if undrained && b.First && t.order.Patch && !t.order.Undo {
		w.until = time.Now().Add(GracePolls * t.Poll)
	}
	return w
}

// lasting notes a comparison, and reports whether the host has shared an address for longer than a takeover takes.
func (w *addressWatch) lasting(v Comparison) bool {
	if !v.Shared {
		w.sharedSince = time.Time{}
		return false
	}
	if w.sharedSince.IsZero() {
		w.sharedSince = time.Now()
	}
	return time.Since(w.sharedSince) >= GracePolls*w.poll
}

// awaitMover pauses and returns a failure while a comparison without faults is too early to count. keepalived starts at the
// undrain, and listens for three advertisements before it takes an address.
func (w *addressWatch) awaitMover(ctx context.Context, v Comparison) error {
	left := time.Until(w.until)
	if left <= 0 || len(v.Faults) > 0 || len(v.RestartedMovers) == 0 {
		return nil
	}
	if err := sleep.OrErr(ctx, min(left, 2*w.poll)); err != nil { // each comparison runs the host's own test
		return err
	}
	return step.Failure(v.RestartedMovers[0] + " was restarted, and may still take an address that another host has")
}
