// Package throttle bounds the number of members that are asked at once.
package throttle

import (
	"context"
	"sync"
	"time"
)

// Throttle is a semaphore whose slots expire, so that unreachable members do not hold up the others.
type Throttle struct {
	slots chan struct{}
	hold  time.Duration
}

// New returns a Throttle with a number of slots, each of which is held for at most the given time.
func New(slots int, hold time.Duration) Throttle { return Throttle{make(chan struct{}, slots), hold} }

// Wait waits for a slot, or until ctx is done.
func (t Throttle) Wait(ctx context.Context) (free func()) {
	select {
	case t.slots <- struct{}{}:
	case <-ctx.Done():
		return func() {}
	}
	release := sync.OnceFunc(func() { <-t.slots })
	expiry := time.AfterFunc(t.hold, release)
	return func() { expiry.Stop(); release() }
}
