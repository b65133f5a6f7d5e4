package graceful

import (
	"net/http"
	"runtime"
	"slices"
	"sync"
	"time"
)

// turns let so many new connections at once have their handshakes calculated. A crowd that
// comes back when a server begins would have everything else in the process wait behind it,
// at each of its steps. Who came last is next: in a crowd that never ends its handshakes
// nobody else would have a turn soon, and who has begun one ends it. So that a crowd which keeps
// reconnecting starves nobody, every second turn goes to the first waiter once it is overdue.
type turns struct {
	mu      sync.Mutex // held for what follows
	free    int
	waiting []waiter
	oldest  bool // the last turn went to an overdue waiter
}

type waiter struct {
	given chan struct{}
	since time.Time
}

// overdueAfter is how long a connection may be passed over for later ones.
const overdueAfter = time.Second

// newTurns leaves half of the processors to the rest.
func newTurns() *turns { return &turns{free: max(1, runtime.GOMAXPROCS(0)/2)} }

// take reports whether there was a turn before gone was closed, and in the time that a client
// has for its header.
func (t *turns) take(gone <-chan struct{}) bool {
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
	case <-w.given:
		return true
	case <-gone:
	case <-time.After(headerLimit):
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	at := slices.Index(t.waiting, w)
	if at < 0 {
		return true // it was given just now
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
	close(t.waiting[next].given)
	t.waiting = slices.Delete(t.waiting, next, next+1)
}

// takeTurn is called when bytes of a new connection have come. Its goroutine calculates until
// it reads or writes again, or the connection has another state. It is false for one that is
// given up: with a crowd it would wait for ever.
func (c *connection) takeTurn() bool {
	c.turn = c.conns.turns.take(c.gone)
	return c.turn
}

// endTurn may be called again.
func (c *connection) endTurn() {
	if c.turn {
		c.turn = false
		c.conns.turns.end()
	}
}

// begins reports whether c is in its handshake, or in its first header. Held: mu.
func (c *connection) begins() bool { return c.state == http.StateNew && !c.left }
