package port

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
)

// dialsAtOnce limits concurrent dials to one member. After a leader change, every waiting write needs a
// connection. With more than handshakesFromOne dials at once, the receiver would drop handshakes, including
// Raft's.
const dialsAtOnce = handshakesFromOne / 4

// The delay before a dial to a member that has dropped a handshake. It doubles with each further one.
const (
	shortestDialDelay = 10 * time.Millisecond
	longestDialDelay  = time.Second
)

// dials limits and delays the dials for calls, per member, so that an unresponsive member does not delay calls to others.
// Raft's dials are exempt, so they go first.
type dials struct {
	members sync.Map // from member ID to *dialState
}

type dialState struct {
	slots chan struct{} // a semaphore

	mu    sync.Mutex // guards delay
	delay time.Duration
}

// to calls dial once a slot is free and the member's delay has passed.
func (d *dials) to(ctx context.Context, member string, dial func() (net.Conn, error)) (net.Conn, error) {
	found, _ := d.members.LoadOrStore(member, &dialState{slots: make(chan struct{}, dialsAtOnce)})
	s := found.(*dialState)
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for earlier connection attempts: %w", ctx.Err())
	}
	if delay := s.nextDelay(); delay > 0 {
		if !sleep.For(ctx, delay) {
			return nil, fmt.Errorf("wait after earlier connection attempts: %w", ctx.Err())
		}
	}
	c, err := dial()
	s.note(err)
	return c, err
}

// nextDelay returns between half of the member's delay and all of it.
func (s *dialState) nextDelay() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.delay/2 + rand.N(s.delay/2+1)
}

// note lengthens the delay after a sign of overload: a handshake that was dropped or took too long. A refused
// connection costs the other host nothing, and its member must be found as soon as it is back.
func (s *dialState) note(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		s.delay = min(max(2*s.delay, shortestDialDelay), longestDialDelay)
	} else {
		s.delay = 0
	}
}
