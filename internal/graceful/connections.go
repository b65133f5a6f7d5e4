package graceful

import (
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	busyWithin       = 2 * time.Second       // a connection idle for longer is not waited for
	backToBackWithin = 25 * time.Millisecond // a client that pauses less than this between requests counts as sending them back to back
	justIdle         = 10 * time.Millisecond
	silentTimeout    = 500 * time.Millisecond // a new connection that is silent for longer is not waited for
)

// connections tracks open connections from Accept until their last byte is written. This closes two gaps in
// http.Server.Shutdown: it misses a connection that is accepted but not yet tracked, and it drops the first
// request of a new connection without a response (conn.serve in net/http).
type connections struct {
	limits  limits
	refused *tally // connections closed because of the limits
	turns   *turns

	mu         sync.Mutex // guards the fields below and the state of each connection
	all        map[*connection]bool
	drainStart time.Time     // zero unless draining
	parked     time.Time     // when accepting stopped; zero while accepting
	drainSoon  bool          // a drain is about to start
	grace      time.Duration // added to anonymousTimeout and busyWithin, see Server.Tolerate
	slowest    time.Duration // the longest setupTime of a client that logged in during this drain
}

// slack returns the time added to client timeouts. When many clients reconnect at once, handshakes may take
// seconds. The slack is measured only on logged-in clients, so that anonymous ones cannot prolong a drain.
// The caller holds mu.
func (s *connections) slack() time.Duration { return s.grace + 4*s.slowest }

func newConnections(l limits, refused *tally) *connections {
	return &connections{limits: l, refused: refused, turns: newTurns(), all: map[*connection]bool{}}
}

// add tracks a connection. If that exceeds a limit, it closes another connection, or the new one.
func (s *connections) add(conn net.Conn) *connection {
	now := time.Now()
	c := &connection{Conn: conn, conns: s, from: networkOf(conn.RemoteAddr()), evicted: make(chan struct{}), accepted: now, lastRead: now, state: http.StateNew, since: now}
	s.mu.Lock()
	s.all[c] = true
	excess := s.excess(c, now)
	delete(s.all, excess)
	s.mu.Unlock()
	if excess != nil {
		excess.Conn.Close()
		close(excess.evicted)
		s.refused.note(excess.from, now)
	}
	return c
}

// handOver stops reading from connections that have sent nothing yet, so that the next server can serve them
// from their first byte.
func (s *connections) handOver() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.all {
		if c.state == http.StateNew && !c.received() {
			c.handedOver = true
			c.Conn.SetReadDeadline(time.Unix(1, 0))
		}
	}
}

// takeLeft returns the connections marked by handOver, and stops tracking them.
func (s *connections) takeLeft() (conns []net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.all {
		if c.handedOver && !c.reading {
			delete(s.all, c)
			c.Conn.SetDeadline(time.Time{})
			conns = append(conns, c.Conn)
		}
	}
	return conns
}

// onStateChange is the ConnState hook of http.Server. outer is the TLS connection that wraps a *connection.
func (s *connections) onStateChange(outer net.Conn, state http.ConnState) {
	c := unwrap(outer)
	if c == nil {
		return
	}
	c.endTurn()
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if c.state == http.StateNew && !c.began.IsZero() {
		c.setupTime = c.paused.Sub(c.began)
	}
	c.backToBack = c.state == http.StateIdle && now.Sub(c.since) < backToBackWithin
	c.state, c.since, c.began, c.bodyPending = state, now, time.Time{}, false
}

func (s *connections) setDrainStart(since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.drainStart.IsZero() || since.IsZero() {
		s.drainStart, s.slowest = since, 0
	}
}

// setParked records when accepting stopped, which shortens the timeouts of anonymous clients. The zero time
// clears it.
func (s *connections) setParked(since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.parked.IsZero() || since.IsZero() {
		s.parked = since
	}
}

// late reports whether an anonymous client that started sending at the given time has timed out. Once the
// server has stopped accepting, the timeout also counts from that moment. A client that has only just started
// still gets a quarter of the timeout, because its data may already have arrived. The caller holds mu.
func (s *connections) late(began, now time.Time) bool {
	took := now.Sub(began) - s.slack()
	return took >= anonymousTimeout || took >= anonymousTimeout/4 && !s.parked.IsZero() && now.Sub(s.parked) >= anonymousTimeout
}

func (s *connections) setDrainSoon(drainSoon bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drainSoon = drainSoon
}

// shouldClose reports whether the current response should close c because a drain is near, so that the drain
// need not wait for c. A client that sends requests back to back keeps its connection until the drain.
func (s *connections) shouldClose(c *connection) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.drainSoon && !c.backToBack
}

// unnotified counts the connections that were open when the drain began and may still send a request. They
// have not been told to reconnect yet; their next response does that.
func (s *connections) unnotified(now time.Time) int {
	return s.count(func(c *connection) bool {
		if c.accepted.After(s.drainStart) || c.stalled(now) {
			return false // a new connection is closed by its first response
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

// inFlight counts the connections with a request in progress or about to arrive.
func (s *connections) inFlight(now time.Time) int {
	return s.count(func(c *connection) bool {
		if c.stalled(now) {
			return false
		}
		switch c.state {
		case http.StateActive:
			return true
		case http.StateNew:
			if c.handedOver {
				return c.reading // until the interrupted read returns
			}
			return c.received() || now.Sub(c.accepted) < silentTimeout
		}
		// A request that immediately followed the last response may be buffered in the TLS layer, so a
		// connection that has only just become idle counts too.
		return c.receiving() || c.state == http.StateIdle && now.Sub(c.since) < justIdle
	})
}

func (s *connections) count(match func(*connection) bool) (sum int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.all {
		if match(c) {
			sum++
		}
	}
	return sum
}
