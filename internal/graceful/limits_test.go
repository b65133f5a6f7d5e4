package graceful

import (
	"bytes"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// fakeConn is a connection with a given remote address.
type fakeConn struct {
	net.Conn
	from string
}

func (w fakeConn) RemoteAddr() net.Addr {
	a, _ := net.ResolveTCPAddr("tcp", net.JoinHostPort(w.from, "1"))
	return a
}

func (w fakeConn) Close() error { return nil }

// unlimited returns a connection set with the highest limits.
func unlimited() *connections { return newConnections(limitsFor(1<<20), nil) }

// limited returns a set that allows 12 connections: 9 anonymous ones, and 4 per address. Evictions are logged
// to out.
func limited(out *bytes.Buffer) *connections {
	return newConnections(limits{all: 12, anonymous: 9, address: 4}, &tally{log: slog.New(slog.NewTextHandler(out, nil)), message: "closed"})
}

func (s *connections) has(c *connection) bool {
	return s.count(func(other *connection) bool { return other == c }) == 1
}

func TestLimitsFor(t *testing.T) {
	for descriptors, want := range map[uint64]limits{256: {128, 96, 32}, 1 << 20: {maxConnections, 3072, 1024}} {
		if got := limitsFor(descriptors); got != want {
			t.Errorf("%d descriptors: %+v, want %+v", descriptors, got, want)
		}
	}
}

func TestLimits_SilentConnectionsCannotLockOutClients(t *testing.T) {
	s := limited(new(bytes.Buffer))
	operator := s.add(fakeConn{from: "10.0.0.1"})
	operator.loggedIn = true
	for i := range 1000 {
		s.add(fakeConn{from: []string{"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4"}[i%4]})
	}
	for _, from := range []string{"10.0.0.1", "10.0.0.9"} {
		c := s.add(fakeConn{from: from})
		s.add(fakeConn{from: "10.0.0.1"}) // the next silent connection evicts an older one
		if !s.has(c) {
			t.Errorf("a new connection from %s was closed", from)
		}
	}
	if !s.has(operator) {
		t.Error("the logged-in connection was closed")
	}
	if n := len(s.all); n > 10 {
		t.Errorf("%d connections are open", n)
	}
}

func TestLimits_LogOncePerMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		s := limited(&log)
		for range 1000 {
			s.add(fakeConn{from: "10.0.0.1"})
		}
		<-time.After(3 * tallyEvery)
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		if len(lines) != 2 || !strings.Contains(lines[0], "count=1 ") || !strings.Contains(lines[1], "count=995 ") || !strings.Contains(lines[1], "addresses=1 most-from=10.0.0.1/32") {
			t.Errorf("logged %q", lines)
		}
	})
}

func TestLimits_KeepActiveRequests(t *testing.T) {
	s := limited(new(bytes.Buffer))
	now := time.Now()
	for range s.limits.address {
		c := s.add(fakeConn{from: "10.0.0.1"})
		c.state, c.since = http.StateActive, now
	}
	if c := s.add(fakeConn{from: "10.0.0.1"}); s.has(c) {
		t.Error("there is one connection too many")
	}
	if got := s.count(func(c *connection) bool { return true }); got != s.limits.address {
		t.Errorf("%d connections are open", got)
	}
}

// Idle logged-in connections are evicted last. Their clients reconnect.
func TestLimits_EvictIdleLoggedIn(t *testing.T) {
	s := limited(new(bytes.Buffer))
	for range s.limits.all {
		c := s.add(fakeConn{from: "10.0.0.1"})
		c.loggedIn, c.state = true, http.StateIdle
	}
	if c := s.add(fakeConn{from: "10.0.0.2"}); !s.has(c) {
		t.Error("a new connection was closed")
	}
}
