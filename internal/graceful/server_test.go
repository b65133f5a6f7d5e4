package graceful

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/internal/testrig/gracefultest"
)

// okHandler responds 200 to every request.
type okHandler struct{ draining atomic.Bool }

func (a *okHandler) SetDraining(draining bool) { a.draining.Store(draining) }

func (a *okHandler) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	if a.draining.Load() {
		w.Header().Set("Connection", "close")
	}
}

// serve starts a server; it is shut down at the end of the test at the latest.
func serve(t *testing.T, s *gracefultest.Site, h Handler, left ...net.Conn) *Server {
	t.Helper()
	srv, err := NewServer(s.Listener, left, s.TLS, h, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s.Run(t, srv)
	return srv
}

// waitForOne waits up to five minutes for exactly one matching connection.
func waitForOne(t *testing.T, srv *Server, is func(*connection) bool) {
	t.Helper()
	tick := time.Tick(time.Millisecond)
	for end := time.Now().Add(5 * time.Minute); srv.conns.count(is) != 1; <-tick {
		if time.Now().After(end) {
			t.Fatal("timed out waiting for a matching connection")
		}
	}
}

// A connection that has sent nothing is served by the next server, however long it stays silent.
func TestLeave_HandsOverSilentConn(t *testing.T) {
	h := &okHandler{}
	s := gracefultest.New(t)
	srv := serve(t, s, h)
	tcp, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	accepted := func(srv *Server) {
		t.Helper()
		waitForOne(t, srv, func(n *connection) bool { return n.reading })
	}
	for range 3 {
		accepted(srv)
		left := gracefultest.Leave(t, srv)
		if len(left) != 1 {
			t.Fatalf("%d connections are left", len(left))
		}
		srv.Recover()
		srv = serve(t, s, h, left...)
	}
	accepted(srv)
	s.FirstRequest(t, tcp)
}

func TestQuiet_WaitsForBusyConnections(t *testing.T) {
	now := time.Now()
	g := unlimited()
	g.setDrainStart(now)
	g.setDrainStart(now.Add(time.Minute)) // a second call does not restart the drain
	add := func(accepted time.Time, s http.ConnState, since, lastRead time.Time) func() {
		n := g.add(fakeConn{})
		n.accepted, n.state, n.since, n.lastRead = accepted, s, since, lastRead
		return func() { delete(g.all, n) }
	}
	before, long := now.Add(-time.Hour), now.Add(-time.Minute)
	for _, row := range []struct {
		name     string
		accepted time.Time
		state    http.ConnState
		since    time.Time
		lastRead time.Time
		after    time.Duration // since the drain began
		want     int
	}{
		{"in a request", before, http.StateActive, long, long, 9 * time.Second, 1},
		{"busy a moment ago", before, http.StateIdle, now, now, busyWithin - 1, 1},
		{"idle for long enough", before, http.StateIdle, now, now, busyWithin, 0},
		{"idle for long", before, http.StateIdle, long, long, 0, 0},
		{"idle for long, and sending now", before, http.StateIdle, long, now, time.Second, 1},
		{"no request yet", before, http.StateNew, long, long, 0, 0},
		{"accepted during the drain, in a request", now.Add(1), http.StateActive, now, now, time.Second, 0},
	} {
		remove := add(row.accepted, row.state, row.since, row.lastRead)
		if got := g.unnotified(now.Add(row.after)); got != row.want {
			t.Errorf("%s: %d, want %d", row.name, got, row.want)
		}
		remove()
	}
}

// A drain cannot tell an idle client to disconnect, so the last response before the drain must do that. A
// client that sends requests back to back keeps its connection until the drain.
func TestLeavingSoon_ClosesIdleClientConnections(t *testing.T) {
	s := gracefultest.New(t)
	srv := serve(t, s, &okHandler{})
	c := s.MustDial(t)
	responseCloses := func() bool {
		t.Helper()
		err := c.Send(gracefultest.Request("POST", "/", "", "\r\n"))
		answer, _, late := c.Receive("POST")
		if err := errors.Join(err, late); err != nil {
			t.Fatal(err)
		}
		return answer.Close
	}
	setIdleSince := func(since time.Time) {
		t.Helper()
		waitForOne(t, srv, func(c *connection) bool {
			c.since = since // mu is held
			return c.state == http.StateIdle
		})
	}
	if responseCloses() {
		t.Error("a response closed the connection without LeavingSoon")
	}
	srv.LeavingSoon(true)
	setIdleSince(time.Now().Add(time.Hour))
	if responseCloses() {
		t.Error("a busy client lost its connection before the drain")
	}
	srv.LeavingSoon(false)
	setIdleSince(time.Now().Add(-time.Second))
	if responseCloses() {
		t.Error("a response closed the connection after LeavingSoon(false)")
	}
	srv.LeavingSoon(true)
	setIdleSince(time.Now().Add(-time.Second))
	if !responseCloses() {
		t.Error("the response to a client that paused did not close the connection")
	}
}

// A drain does not wait for a handshake, header or body that arrives too slowly. It waits for a slow reader
// of a response only if that client has logged in.
func TestDrain_SlowClient(t *testing.T) {
	start := time.Now()
	long := start.Add(anonymousTimeout)
	for _, row := range []struct {
		name  string
		is    connection
		after time.Duration // since the connection was accepted
		want  int
	}{
		{"briefly silent", connection{lastRead: start}, silentTimeout - 1, 1},
		{"silent for too long", connection{lastRead: start}, silentTimeout, 0},
		{"waits for the server in the handshake", connection{lastRead: long, began: start.Add(1)}, time.Hour, 1},
		{"is in the handshake", connection{lastRead: long, began: start.Add(1), reading: true}, anonymousTimeout, 1},
		{"sends a handshake too slowly", connection{lastRead: long, began: start.Add(1), reading: true}, anonymousTimeout + 1, 0},
		{"sends a second header too slowly", connection{state: http.StateIdle, since: start, lastRead: long, began: start.Add(1), reading: true}, anonymousTimeout + 1, 0},
		{"waits for a response", connection{state: http.StateActive, since: start, reading: true}, time.Hour, 1},
		{"is sending a body", connection{state: http.StateActive, since: start, bodyPending: true, reading: true}, anonymousTimeout - 1, 1},
		{"sends a body too slowly", connection{state: http.StateActive, since: start, bodyPending: true, reading: true}, anonymousTimeout, 0},
		{"has a body that the handler has yet to read", connection{state: http.StateActive, since: start, bodyPending: true}, time.Hour, 1},
		{"has logged in, and the handler has yet to read", connection{state: http.StateActive, since: start, bodyPending: true, loggedIn: true}, time.Hour, 1},
		{"does not read the response", connection{state: http.StateActive, since: start, writing: start}, anonymousTimeout, 0},
		{"has logged in, and is sending a body", connection{state: http.StateActive, since: start.Add(-time.Hour), bodyPending: true, reading: true, loggedIn: true}, loggedInTimeout - 1, 1},
		{"has logged in, and sends a body too slowly", connection{state: http.StateActive, since: start, bodyPending: true, reading: true, loggedIn: true}, loggedInTimeout, 0},
		{"has logged in, and sends a second header too slowly", connection{state: http.StateIdle, since: start, lastRead: long, began: start.Add(1), reading: true, loggedIn: true}, anonymousTimeout + 1, 0},
		{"has logged in, and waits for a response", connection{state: http.StateActive, since: start, reading: true, loggedIn: true}, time.Hour, 1},
		{"has logged in, and does not read the response", connection{state: http.StateActive, since: start, writing: start, loggedIn: true}, time.Hour, 1},
	} {
		g := unlimited()
		c := row.is
		c.conns, c.accepted = g, start
		g.all[&c] = true
		g.setDrainStart(start)
		if got := g.inFlight(start.Add(row.after)); got != row.want {
			t.Errorf("%s: %d, want %d", row.name, got, row.want)
		}
		if got := g.unnotified(start.Add(row.after)); got > row.want {
			t.Errorf("%s: the drain waits for it", row.name)
		}
	}
}

// The handshake and the request share one timeout. Otherwise each client would have one second for its
// handshake and another for its request.
func TestPark_HandshakeAndRequestShareOneTimeout(t *testing.T) {
	g, parked := unlimited(), time.Now()
	later := parked.Add(anonymousTimeout / 2)
	for _, c := range []connection{
		{accepted: later, lastRead: later.Add(1), began: later, reading: true},
		{state: http.StateActive, since: later, bodyPending: true, reading: true},
		{state: http.StateActive, since: later},                                                              // complete, and being handled
		{state: http.StateActive, since: parked.Add(anonymousTimeout - 1), bodyPending: true, reading: true}, // it began just now
	} {
		c.conns = g
		g.all[&c] = true
	}
	g.setParked(parked)
	g.setParked(later) // ignored: already parked
	end := parked.Add(anonymousTimeout)
	if early, late := g.inFlight(end.Add(-1)), g.inFlight(end); early != 4 || late != 2 {
		t.Errorf("in flight: %d before and %d after the timeout, want 4 and 2", early, late)
	}
}

func TestShutdown_WaitsForNewConn(t *testing.T) {
	h := &okHandler{}
	s := gracefultest.New(t)
	srv := serve(t, s, h)
	tcp, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	waitForOne(t, srv, func(*connection) bool { return true })
	if err := srv.Park(); err != nil {
		t.Fatal(err)
	}
	down := make(chan error, 1)
	go func() { down <- srv.Shutdown(context.Background()) }()
	s.FirstRequest(t, tcp)
	if err := <-down; err != nil {
		t.Errorf("shut down: %v", err)
	}
}

func TestPark_QueuesConnections(t *testing.T) {
	h := &okHandler{}
	s := gracefultest.New(t)
	srv := serve(t, s, h)
	if err := errors.Join(srv.Park(), srv.Park()); err != nil {
		t.Fatal(err)
	}
	request := func() chan error {
		answer := make(chan error, 1)
		go func() {
			c := &gracefultest.Caller{Site: s, Fresh: true, Text: gracefultest.Request("GET", "/healthz", "", "\r\n")}
			answer <- c.Once()
		}()
		return answer
	}
	first := request()
	if n := srv.conns.count(func(*connection) bool { return true }); n != 0 {
		t.Errorf("parked, and %d connections were accepted", n)
	}
	if err := errors.Join(srv.Unpark(), srv.Unpark(), <-first); err != nil {
		t.Errorf("after unparking: %v", err)
	}
	if err := srv.Park(); err != nil {
		t.Fatal(err)
	}
	second := request()
	if err := srv.Shutdown(context.Background()); err != nil {
		t.Fatal(err)
	}
	h.SetDraining(false)
	serve(t, s, h)
	if err := <-second; err != nil {
		t.Errorf("at the next server: %v", err)
	}
}

// A late Serve must not disturb the next server's use of the socket.
func TestServe_AfterShutdown(t *testing.T) {
	h := &okHandler{}
	s := gracefultest.New(t)
	srv, err := NewServer(s.Listener, nil, s.TLS, h, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(srv.Park(), srv.Shutdown(context.Background())); err != nil {
		t.Error(err)
	}
	srv.Recover()
	serve(t, s, h)
	if err := srv.Serve(); err != nil {
		t.Errorf("serve after the end: %v", err)
	}
	c := &gracefultest.Caller{Site: s, Fresh: true, Text: gracefultest.Request("GET", "/healthz", "", "\r\n")}
	if err := c.Once(); err != nil {
		t.Errorf("the next server: %v", err)
	}
}

func TestServer_NoHTTP2(t *testing.T) {
	s := gracefultest.New(t)
	serve(t, s, &okHandler{})
	if got := s.MustDial(t).ConnectionState().NegotiatedProtocol; got != "http/1.1" {
		t.Errorf("negotiated %q", got)
	}
}

func TestDrain_HandshakeQueueTimeNotCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := unlimited()
		g.turns.free = 0
		client, server := net.Pipe()
		defer client.Close()
		c := g.add(server)
		go io.Copy(io.Discard, c)
		time.Sleep(time.Millisecond)
		if _, err := client.Write([]byte("hello")); err != nil {
			t.Fatal(err)
		}
		g.setParked(time.Now())
		time.Sleep(2 * anonymousTimeout)
		g.turns.end()
		synctest.Wait()
		if g.inFlight(time.Now()) != 1 {
			t.Error("the client has no time left, although only the server has taken any")
		}
		if g.inFlight(time.Now().Add(anonymousTimeout)) != 0 {
			t.Error("the client is waited for beyond its own time")
		}
	})
}

func TestProgressing_EndsWhenRequestsStopFinishing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pause = 2 * time.Second
		s, began := &Server{conns: unlimited()}, time.Now()
		for _, takes := range []time.Duration{time.Second, 2500 * time.Millisecond, 4 * time.Second, time.Hour} {
			_, server := net.Pipe()
			c := s.conns.add(server)
			c.state = http.StateActive
			defer time.AfterFunc(takes, func() { c.Close() }).Stop()
		}
		ctx, cancel := s.Progressing(t.Context(), pause)
		defer cancel()
		<-ctx.Done()
		if took, want := time.Since(began), 4*time.Second+pause; took < want || took > want+pause/10 {
			t.Errorf("gave up after %s, want %s", took, want)
		}
	})
}

func TestDrain_ManySlowClients(t *testing.T) {
	const lag = 600 * time.Millisecond
	for loggedIn, want := range map[bool]int{true: 1, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			g := unlimited()
			g.setDrainStart(time.Now())
			open := func() (net.Conn, *connection) {
				client, server := net.Pipe()
				t.Cleanup(func() { client.Close() })
				c := g.add(server)
				go io.Copy(io.Discard, c)
				time.Sleep(time.Millisecond)
				io.WriteString(client, "hello")
				return client, c
			}
			client, first := open()
			open() // this client is slower still
			time.Sleep(lag)
			io.WriteString(client, "request")
			synctest.Wait()
			outer := tls.Server(first, nil)
			g.onStateChange(outer, http.StateActive)
			if loggedIn {
				LoggedIn(withConn(t.Context(), outer))
			}
			first.Close()
			if got := g.inFlight(time.Now().Add(anonymousTimeout)); got != want {
				t.Errorf("a slow client has logged in: %t; %d connections are waited for, want %d", loggedIn, got, want)
			}
		})
	}
}
