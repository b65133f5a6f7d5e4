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

// answers is a handler that answers 200 to everything.
type answers struct{ draining atomic.Bool }

func (a *answers) SetDraining(draining bool) { a.draining.Store(draining) }

func (a *answers) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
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

// waitForOne waits for the first connection that is like that, five minutes at most.
func waitForOne(t *testing.T, srv *Server, is func(*connection) bool) {
	t.Helper()
	tick := time.Tick(time.Millisecond)
	for end := time.Now().Add(5 * time.Minute); srv.conns.count(is) != 1; <-tick {
		if time.Now().After(end) {
			t.Fatal("waited for a connection to be accepted in vain")
		}
	}
}

// However long a client takes to say its first word, the next server hears it.
func TestAConnectionThatSaidNothingIsServedByTheNext(t *testing.T) {
	h := &answers{}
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

func TestQuietWaitsForTheConnectionsThatMayStillBeUsed(t *testing.T) {
	now := time.Now()
	g := unlimited()
	g.setLame(now)
	g.setLame(now.Add(time.Minute)) // the second call does not begin anew
	add := func(accepted time.Time, s http.ConnState, since, lastRead time.Time) func() {
		n := g.add(wire{})
		n.accepted, n.state, n.since, n.lastRead = accepted, s, since, lastRead
		return func() { delete(g.all, n) }
	}
	before, long := now.Add(-time.Hour), now.Add(-time.Minute)
	for _, row := range []struct {
		what     string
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
		{"not one request yet", before, http.StateNew, long, long, 0, 0},
		{"come since, in a request", now.Add(1), http.StateActive, now, now, time.Second, 0},
	} {
		remove := add(row.accepted, row.state, row.since, row.lastRead)
		if got := g.unaware(now.Add(row.after)); got != row.want {
			t.Errorf("%s: %d, want %d", row.what, got, row.want)
		}
		remove()
	}
}

// A drain cannot tell a client that rests to come back on another connection; an answer before
// it can. Who hardly rests learns of the drain itself, and keeps its connection until then.
func TestWhoRestsIsAskedToReconnectBeforeTheDrain(t *testing.T) {
	s := gracefultest.New(t)
	srv := serve(t, s, &answers{})
	c := s.MustDial(t)
	ends := func() bool {
		t.Helper()
		err := c.Send(gracefultest.Request("POST", "/", "", "\r\n"))
		answer, _, late := c.Receive("POST")
		if err := errors.Join(err, late); err != nil {
			t.Fatal(err)
		}
		return answer.Close
	}
	rests := func(since time.Time) {
		t.Helper()
		waitForOne(t, srv, func(c *connection) bool {
			c.since = since // held: mu
			return c.state == http.StateIdle
		})
	}
	if ends() {
		t.Error("no drain is near, and the first answer ended its connection")
	}
	srv.LeavingSoon(true)
	rests(time.Now().Add(time.Hour))
	if ends() {
		t.Error("it did not rest, and lost its connection before the drain")
	}
	srv.LeavingSoon(false)
	rests(time.Now().Add(-time.Second))
	if ends() {
		t.Error("no drain is near any more, and an answer ended its connection")
	}
	srv.LeavingSoon(true)
	rests(time.Now().Add(-time.Second))
	if !ends() {
		t.Error("it rested for a second, and its answer did not say that the connection ends")
	}
}

// Clients are waited for while bytes may be on their way, and no longer: not for a handshake, a
// header or a body that drips. Only who has logged in is waited for to take an answer.
func TestWhoDripsCannotHoldUpADrain(t *testing.T) {
	came := time.Now()
	long := came.Add(partialLimit)
	for _, row := range []struct {
		what  string
		is    connection
		after time.Duration // since it came
		want  int
	}{
		{"said nothing yet", connection{lastRead: came}, silentLimit - 1, 1},
		{"says nothing", connection{lastRead: came}, silentLimit, 0},
		{"waits for us in the handshake", connection{lastRead: long, began: came.Add(1)}, time.Hour, 1},
		{"is in the handshake", connection{lastRead: long, began: came.Add(1), reading: true}, partialLimit, 1},
		{"drips a handshake", connection{lastRead: long, began: came.Add(1), reading: true}, partialLimit + 1, 0},
		{"drips a second header", connection{state: http.StateIdle, since: came, lastRead: long, began: came.Add(1), reading: true}, partialLimit + 1, 0},
		{"waits for an answer", connection{state: http.StateActive, since: came, reading: true}, time.Hour, 1},
		{"is sending a body", connection{state: http.StateActive, since: came, owes: true, reading: true}, partialLimit - 1, 1},
		{"drips a body", connection{state: http.StateActive, since: came, owes: true, reading: true}, partialLimit, 0},
		{"has a body that the handler has yet to read", connection{state: http.StateActive, since: came, owes: true}, time.Hour, 1},
		{"has logged in, and the handler has yet to read", connection{state: http.StateActive, since: came, owes: true, loggedIn: true}, time.Hour, 1},
		{"takes no answer", connection{state: http.StateActive, since: came, writing: came}, partialLimit, 0},
		{"has logged in, and is sending a body", connection{state: http.StateActive, since: came.Add(-time.Hour), owes: true, reading: true, loggedIn: true}, knownLimit - 1, 1},
		{"has logged in, and drips a body", connection{state: http.StateActive, since: came, owes: true, reading: true, loggedIn: true}, knownLimit, 0},
		{"has logged in, and drips a second header", connection{state: http.StateIdle, since: came, lastRead: long, began: came.Add(1), reading: true, loggedIn: true}, partialLimit + 1, 0},
		{"has logged in, and waits for an answer", connection{state: http.StateActive, since: came, reading: true, loggedIn: true}, time.Hour, 1},
		{"has logged in, and takes no answer", connection{state: http.StateActive, since: came, writing: came, loggedIn: true}, time.Hour, 1},
	} {
		g := unlimited()
		c := row.is
		c.conns, c.accepted = g, came
		g.all[&c] = true
		g.setLame(came)
		if got := g.inFlight(came.Add(row.after)); got != row.want {
			t.Errorf("%s: %d, want %d", row.what, got, row.want)
		}
		if got := g.unaware(came.Add(row.after)); got > row.want {
			t.Errorf("%s: the drain waits for it", row.what)
		}
	}
}

// Each of them would have a second for its handshake, and then another one for its request.
func TestClientsWithoutALoginShareTheTimeOfAServerThatLeaves(t *testing.T) {
	g, parked := unlimited(), time.Now()
	later := parked.Add(partialLimit / 2)
	for _, c := range []connection{
		{accepted: later, lastRead: later.Add(1), began: later, reading: true},
		{state: http.StateActive, since: later, owes: true, reading: true},
		{state: http.StateActive, since: later},                                                   // it came whole, and is being answered
		{state: http.StateActive, since: parked.Add(partialLimit - 1), owes: true, reading: true}, // it began just now
	} {
		c.conns = g
		g.all[&c] = true
	}
	g.setParked(parked)
	g.setParked(later) // it was before
	end := parked.Add(partialLimit)
	if early, late := g.inFlight(end.Add(-1)), g.inFlight(end); early != 4 || late != 2 {
		t.Errorf("%d are waited for, and then %d", early, late)
	}
}

func TestShutdownWaitsForTheFirstRequestOfANewConnection(t *testing.T) {
	h := &answers{}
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

func TestWhatComesWhileParkedIsServedByTheNext(t *testing.T) {
	h := &answers{}
	s := gracefultest.New(t)
	srv := serve(t, s, h)
	if err := errors.Join(srv.Park(), srv.Park()); err != nil {
		t.Fatal(err)
	}
	asked := func() chan error {
		answer := make(chan error, 1)
		go func() {
			c := &gracefultest.Caller{Site: s, Fresh: true, Text: gracefultest.Request("GET", "/healthz", "", "\r\n")}
			answer <- c.Once()
		}()
		return answer
	}
	first := asked()
	if n := srv.conns.count(func(*connection) bool { return true }); n != 0 {
		t.Errorf("parked, and %d connections were accepted", n)
	}
	if err := errors.Join(srv.Unpark(), srv.Unpark(), <-first); err != nil {
		t.Errorf("after unparking: %v", err)
	}
	if err := srv.Park(); err != nil {
		t.Fatal(err)
	}
	second := asked()
	if err := srv.Shutdown(context.Background()); err != nil {
		t.Fatal(err)
	}
	h.SetDraining(false)
	serve(t, s, h)
	if err := <-second; err != nil {
		t.Errorf("at the next server: %v", err)
	}
}

func TestAServerThatServesTooLateLeavesTheListenerAlone(t *testing.T) {
	h := &answers{}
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

func TestHTTP2IsNotSpoken(t *testing.T) {
	s := gracefultest.New(t)
	serve(t, s, &answers{})
	if got := s.MustDial(t).ConnectionState().NegotiatedProtocol; got != "http/1.1" {
		t.Errorf("negotiated %q", got)
	}
}

func TestDrain_HandshakeWaitedForItsTurn(t *testing.T) {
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
		time.Sleep(2 * partialLimit)
		g.turns.end()
		synctest.Wait()
		if g.inFlight(time.Now()) != 1 {
			t.Error("the client has no time left, although only the server has taken any")
		}
		if g.inFlight(time.Now().Add(partialLimit)) != 0 {
			t.Error("the client is waited for beyond its own time")
		}
	})
}

func TestProgressing(t *testing.T) {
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

func TestDrain_SlowCrowd(t *testing.T) {
	const lag = 600 * time.Millisecond
	for loggedIn, want := range map[bool]int{true: 1, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			g := unlimited()
			g.setLame(time.Now())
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
			g.follow(outer, http.StateActive)
			if loggedIn {
				LoggedIn(withSender(t.Context(), outer))
			}
			first.Close()
			if got := g.inFlight(time.Now().Add(partialLimit)); got != want {
				t.Errorf("a slow client has logged in: %t; %d connections are waited for, want %d", loggedIn, got, want)
			}
		})
	}
}
