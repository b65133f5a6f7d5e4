package graceful

import (
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	busyWithin  = 2 * time.Second       // a connection idle for longer is not waited for
	briskWithin = 25 * time.Millisecond // a client that rests no longer soon learns of a drain
	justIdle    = 10 * time.Millisecond
	silentLimit = 500 * time.Millisecond // a new connection that has sent nothing for so long sends nothing soon
)

// connections are those that are open, from the moment they are accepted
// until their last byte went to the kernel. Counting them here and not by
// http.Server closes two gaps in its Shutdown: a connection that was accepted
// and is not tracked yet, and a first request that arrives on a new connection
// once it shuts down, which conn.serve drops without an answer (net/http, server.go).
type connections struct {
	limits  limits
	refused *tally // connections that were closed because there were too many
	turns   *turns

	mu      sync.Mutex // held for what follows, and for the states of each
	all     map[*connection]bool
	lame    time.Time     // since when clients are asked to come back; zero: they are not
	parked  time.Time     // since when nothing is accepted any more; zero: it is
	soon    bool          // the drain begins soon
	grace   time.Duration // added to partialLimit and busyWithin, see Server.Tolerate
	slowest time.Duration // the longest opening of a connection that has logged in during this drain
}

// slack is added to the time that a client is given. A crowd that reconnects at once may take seconds
// for its handshakes. Only clients with a login count, so that strangers cannot prolong a drain. Held: mu.
func (s *connections) slack() time.Duration { return s.grace + 4*s.slowest }

func newConnections(l limits, refused *tally) *connections {
	return &connections{limits: l, refused: refused, turns: newTurns(), all: map[*connection]bool{}}
}

// add counts a connection. One too many costs another one, or itself: then it is closed
// already.
func (s *connections) add(conn net.Conn) *connection {
	now := time.Now()
	c := &connection{Conn: conn, conns: s, from: networkOf(conn.RemoteAddr()), gone: make(chan struct{}), accepted: now, lastRead: now, state: http.StateNew, since: now}
	s.mu.Lock()
	s.all[c] = true
	excess := s.excess(c, now)
	delete(s.all, excess)
	s.mu.Unlock()
	if excess != nil {
		excess.Conn.Close()
		close(excess.gone)
		s.refused.note(excess.from, now)
	}
	return c
}

// leave has no more read from the connections that nothing was read from yet: who
// holds the listener next can serve them from their first byte on.
func (s *connections) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.all {
		if c.state == http.StateNew && !c.received() {
			c.left = true
			c.Conn.SetReadDeadline(time.Unix(1, 0))
		}
	}
}

// takeLeft are the connections that were left, and are not counted any more.
func (s *connections) takeLeft() (conns []net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.all {
		if c.left && !c.reading {
			delete(s.all, c)
			c.Conn.SetDeadline(time.Time{})
			conns = append(conns, c.Conn)
		}
	}
	return conns
}

// follow is http.Server's hook: outer is the TLS connection around one of ours.
func (s *connections) follow(outer net.Conn, state http.ConnState) {
	c := inner(outer)
	if c == nil {
		return
	}
	c.endTurn()
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if c.state == http.StateNew && !c.began.IsZero() {
		c.opening = c.paused.Sub(c.began)
	}
	c.brisk = c.state == http.StateIdle && now.Sub(c.since) < briskWithin
	c.state, c.since, c.began, c.owes = state, now, time.Time{}, false
}

func (s *connections) setLame(since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lame.IsZero() || since.IsZero() {
		s.lame, s.slowest = since, 0
	}
}

// setParked has clients without a login hurry: nothing is accepted since then. Zero: it is.
func (s *connections) setParked(since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.parked.IsZero() || since.IsZero() {
		s.parked = since
	}
}

// late reports whether a client without a login has had its time for what it began. All share
// one since the server was parked, but for what has begun just now: that may be here already.
// Held: mu.
func (s *connections) late(began, now time.Time) bool {
	took := now.Sub(began) - s.slack()
	return took >= partialLimit || took >= partialLimit/4 && !s.parked.IsZero() && now.Sub(s.parked) >= partialLimit
}

func (s *connections) setSoon(soon bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.soon = soon
}

// parts reports whether the answer to the request on c has to end c because a drain is near:
// then it need not be waited for. Who comes again at once keeps its connection until the drain.
func (s *connections) parts(c *connection) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.soon && !c.brisk
}

// unaware counts the connections that were open when the drain began and may
// still send a request in the belief that they can: each answer since then
// says that it is the last.
func (s *connections) unaware(now time.Time) int {
	return s.count(func(c *connection) bool {
		if c.accepted.After(s.lame) || c.stalled(now) {
			return false // the first answer to a new one will be its last
		}
		switch c.state {
		case http.StateActive:
			return true
		case http.StateIdle:
			return c.receiving() || now.Sub(c.since) < busyWithin+s.slack()
		}
		return false
	})
}

// inFlight counts the connections on which a request is, or is about to be.
func (s *connections) inFlight(now time.Time) int {
	return s.count(func(c *connection) bool {
		if c.stalled(now) {
			return false
		}
		switch c.state {
		case http.StateActive:
			return true
		case http.StateNew:
			if c.left {
				return c.reading // for a moment yet
			}
			return c.received() || now.Sub(c.accepted) < silentLimit
		}
		// A request that came right behind the last answer may lie in the TLS layer.
		return c.receiving() || c.state == http.StateIdle && now.Sub(c.since) < justIdle
	})
}

func (s *connections) count(is func(*connection) bool) (sum int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.all {
		if is(c) {
			sum++
		}
	}
	return sum
}
