package health

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Listener receives the heartbeats of the main loop.
type Listener interface {
	// Beat is called at each pass of the loop, and before it does something that
	// may take so long.
	Beat(busy time.Duration)
}

// Loop is the main loop as others see it. The loop itself calls Pass and Busy; all else may
// be called at any time.
type Loop struct {
	listener Listener // nil: nobody listens
	born     time.Time
	until    atomic.Int64  // it is not silent before; nanoseconds since born
	wake     chan struct{} // has it pass once more

	mu   sync.Mutex    // guards next
	next chan struct{} // closed when the next pass begins
}

// NewLoop is one that has not begun.
func NewLoop(l Listener) *Loop {
	return &Loop{listener: l, born: time.Now(), wake: make(chan struct{}, 1), next: make(chan struct{})}
}

// SilentLimit is how long the loop may be silent beyond what it said.
const SilentLimit = 5 * time.Second

// Pass is called when another pass begins.
func (l *Loop) Pass() {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.next)
	l.next = make(chan struct{})
}

// Busy says that the loop goes on, and that what it does now may take so long. Only the loop
// may say so: others may go on without it.
func (l *Loop) Busy(busy time.Duration) {
	l.until.Store(int64(time.Since(l.born) + busy + SilentLimit))
	if l.listener != nil {
		l.listener.Beat(busy)
	}
}

// Stalled reports whether the loop hangs. The member may serve all the same, but takes
// no part in an upgrade.
func (l *Loop) Stalled() bool {
	until := time.Duration(l.until.Load())
	return until != 0 && time.Since(l.born) > until
}

// Woken is what the loop waits for beside its own events: somebody asks whether it goes on.
func (l *Loop) Woken() <-chan struct{} { return l.wake }

// Wake has the loop make another pass.
func (l *Loop) Wake() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// goesOn reports whether the loop begins another pass before ctx is over.
func (l *Loop) goesOn(ctx context.Context) bool {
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
