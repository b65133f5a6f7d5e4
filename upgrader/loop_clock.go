package upgrader

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Listener receives the heartbeats of the main loop.
type Listener interface {
	// Beat is called on each pass of the loop, and before a step that may take up to busy.
	Beat(busy time.Duration)
}

// loopClock tracks the liveness of the main loop. Only the loop calls Pass and Busy; the other methods are safe
// for concurrent use.
type loopClock struct {
	listener Listener // may be nil
	created  time.Time
	until    atomic.Int64  // stall deadline, in nanoseconds since created
	wake     chan struct{} // requests another pass

	mu   sync.Mutex    // guards next
	next chan struct{} // closed when the next pass begins
}

// newLoopClock returns a clock that has not started.
func newLoopClock(l Listener) *loopClock {
	return &loopClock{listener: l, created: time.Now(), wake: make(chan struct{}, 1), next: make(chan struct{})}
}

// SilentLimit is how long the loop may overrun the time that it announced with Busy.
const SilentLimit = 5 * time.Second

// Pass is called at the start of each iteration (pass) of the main loop.
func (l *loopClock) Pass() {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.next)
	l.next = make(chan struct{})
}

// Busy records that the loop is alive and that its current step may take up to busy. Only the loop may call
// it, because other goroutines keep running when it hangs.
func (l *loopClock) Busy(busy time.Duration) {
	l.until.Store(int64(time.Since(l.created) + busy + SilentLimit))
	if l.listener != nil {
		l.listener.Beat(busy)
	}
}

// Stalled reports whether the loop is hung. The member may still serve, but cannot take part in an upgrade.
func (l *loopClock) Stalled() bool {
	until := time.Duration(l.until.Load())
	return until != 0 && time.Since(l.created) > until
}

// Woken returns a channel that the loop must wait on with its other events. It receives a value after Wake.
func (l *loopClock) Woken() <-chan struct{} { return l.wake }

// Wake makes the loop run another pass.
func (l *loopClock) Wake() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// responds reports whether the loop starts another pass before ctx is done.
func (l *loopClock) responds(ctx context.Context) bool {
	l.mu.Lock()
	next := l.next
	l.mu.Unlock()
	l.Wake()
	select {
	case <-next:
		return true
	case <-ctx.Done():
		return false
	}
}
