package graceful

import (
	"net/http"
	"runtime"
	"slices"
	"sync"
	"time"
)

// turns limits the number of concurrent TLS handshake computations. Without it, clients that all reconnect to
// a new server would starve the rest of the process of CPU. A turn here is one slot for such a computation,
// and is unrelated to the turns of an upgrade.
//
// The newest waiter goes first, so that a flood of unfinished handshakes cannot delay new clients, and
// handshakes in progress finish. To prevent starvation, every second turn goes to the oldest waiter once it
// is overdue.
type turns struct {
	mu      sync.Mutex // guards the fields below
	free    int
	waiting []waiter
	oldest  bool // the last turn went to an overdue waiter
}

type waiter struct {
	granted chan struct{}
	since   time.Time
}

// overdueAfter is how long a waiting connection may be overtaken by newer ones.
const overdueAfter = time.Second

// newTurns allows handshakes on half of the CPUs.
func newTurns() *turns { return &turns{free: max(1, runtime.GOMAXPROCS(0)/2)} }

// take waits for a turn. It returns false if evicted is closed or headerTimeout passes first.
func (t *turns) take(evicted <-chan struct{}) bool {
	t.mu.Lock()
	if t.free > 0 {
		t.free--
		t.mu.Unlock()
		return true
	}
	w := waiter{make(chan struct{}), time.Now()}
	t.waiting = append(t.waiting, w)
	t.mu.Unlock()
	select {
	case <-w.granted:
		return true
	case <-evicted:
	case <-time.After(headerTimeout):
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	at := slices.Index(t.waiting, w)
	if at < 0 {
		return true // granted concurrently
	}
	t.waiting = slices.Delete(t.waiting, at, at+1)
	return false
}

func (t *turns) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := len(t.waiting) - 1
	if next < 0 {
		t.free++
		return
	}
	if t.oldest = !t.oldest && time.Since(t.waiting[0].since) >= overdueAfter; t.oldest {
		next = 0
	}
	close(t.waiting[next].granted)
	t.waiting = slices.Delete(t.waiting, next, next+1)
}

// takeTurn waits for a turn after a new connection has received bytes. The turn lasts until the next read,
// write or state change. It returns false if the wait was abandoned, since under load it could last forever.
func (c *connection) takeTurn() bool {
	c.turn = c.conns.turns.take(c.evicted)
	return c.turn
}

// endTurn releases the turn, if c holds one.
func (c *connection) endTurn() {
	if c.turn {
		c.turn = false
		c.conns.turns.end()
	}
}

// handshaking reports whether c is in its handshake or first header. The caller holds conns.mu.
func (c *connection) handshaking() bool { return c.state == http.StateNew && !c.handedOver }
