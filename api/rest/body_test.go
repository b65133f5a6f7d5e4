package rest

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/internal/testrig/gracefultest"
	"github.com/theseusd/theseus/model"
)

// site is a server with a single POST route.
type site struct {
	*gracefultest.Site
	*graceful.Server
	router *Router
}

// newSite serves an authenticated route until the test ends. idle is the body's idle timeout; 0 selects the
// default.
func newSite(t *testing.T, idle time.Duration, take Handler) site {
	t.Helper()
	return siteFor(t, "somebody", idle, take)
}

// siteFor is like newSite for the given user. "" is anonymous, and then limit is the timeout for the whole
// body.
func siteFor(t *testing.T, user string, limit time.Duration, take Handler) site {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	router := New(log, func(err error) error { return err })
	switch {
	case limit > 0 && user == "":
		router.whole = limit
	case limit > 0:
		router.idle = limit
	}
	login := func(next Handler) Handler {
		return func(h http.Header, r *http.Request) (int, any, error) {
			SetUser(r, user)
			return next(h, r)
		}
	}
	router.Post("/it", router.Endpoint(take, login).WithBody())
	s := gracefultest.New(t)
	srv, err := graceful.NewServer(s.Listener, nil, s.TLS, router, log)
	if err != nil {
		t.Fatal(err)
	}
	s.Run(t, srv)
	return site{Site: s, Server: srv, router: router}
}

// begun starts a request with a body of size bytes, and sends text as its first part.
func (s site) begun(t *testing.T, size int, text string) *gracefultest.Conn {
	t.Helper()
	c := s.MustDial(t)
	send(t, c, fmt.Sprintf("Content-Length: %d\r\n\r\n%s", size, text))
	return c
}

func send(t *testing.T, c *gracefultest.Conn, more string) {
	t.Helper()
	if err := c.Send(gracefultest.Request("POST", "/it", "", more)); err != nil {
		t.Fatal(err)
	}
}

func wantAnswer(t *testing.T, c *gracefultest.Conn, status int, word string) *http.Response {
	t.Helper()
	r, body, err := c.Receive("POST")
	if err != nil || r.StatusCode != status || !strings.Contains(string(body), word) {
		t.Fatalf("%v %s %v, want %d and %q", r, body, err, status, word)
	}
	if r.ContentLength != int64(len(body)) || len(r.TransferEncoding) > 0 {
		t.Errorf("length %d of %d", r.ContentLength, len(body))
	}
	return r
}

// A refused client may read the response only after it has sent more than the kernel buffers.
func TestBody_ClientStillSendingGetsResponse(t *testing.T) {
	s := newSite(t, 0, func(http.Header, *http.Request) (int, any, error) {
		return 0, nil, model.Problemf(model.Refused, "nobody takes this")
	})
	const size = 32 << 20
	wantAnswer(t, s.begun(t, size, strings.Repeat("x", size)), http.StatusUnprocessableEntity, "nobody takes this")
}

// Waiting for a client that already has its response would delay the restart by ten seconds.
func TestDrain_DoesNotWaitForAnsweredClient(t *testing.T) {
	s := newSite(t, 0, func(http.Header, *http.Request) (int, any, error) {
		return 0, nil, model.Problemf(model.Refused, "nobody takes this")
	})
	s.router.leaving = time.Millisecond
	c := s.begun(t, 100, "x")
	wantAnswer(t, c, http.StatusUnprocessableEntity, "nobody takes this")
	began := time.Now()
	s.LameDuck()
	if _, _, err := c.Receive("POST"); err == nil || time.Since(began) > lingerTimeout/2 {
		t.Errorf("after %s: %v", time.Since(began), err)
	}
}

func TestDrain_ReadsBufferedUpload(t *testing.T) {
	got := make(chan int64, 1)
	called, begin := make(chan bool), make(chan bool)
	s := newSite(t, 0, func(_ http.Header, r *http.Request) (int, any, error) {
		Resumable(r)
		close(called)
		<-begin
		n, err := io.Copy(io.Discard, r.Body)
		got <- n
		return http.StatusOK, Empty{}, err
	})
	came := strings.Repeat("x", 300_000) // more than the TLS layer holds
	c := s.begun(t, 1_000_000, came)
	<-called
	s.LameDuck() // start the drain before the handler has read a byte
	close(begin)
	wantAnswer(t, c, http.StatusServiceUnavailable, "the data received so far is kept")
	if n := <-got; n != int64(len(came)) {
		t.Errorf("read %d of the %d bytes sent", n, len(came))
	}
}

func TestDrain_EndsActiveUpload(t *testing.T) {
	called := make(chan bool)
	s := newSite(t, 0, func(_ http.Header, r *http.Request) (int, any, error) {
		Resumable(r)
		close(called)
		_, err := io.Copy(io.Discard, r.Body)
		return http.StatusOK, Empty{}, err
	})
	c := s.begun(t, 1<<40, "x")
	go func() {
		pace := time.NewTicker(25 * time.Millisecond)
		defer pace.Stop()
		for c.Send(strings.Repeat("x", 1<<16)) == nil {
			<-pace.C
		}
	}()
	<-called
	s.LameDuck()
	wantAnswer(t, c, http.StatusServiceUnavailable, "the data received so far is kept")
}

// A client can send its body slowly on purpose, so the drain refuses it. A request that has fully arrived is
// served, however long its handler takes.
func TestDrain_RefusesSlowBody(t *testing.T) {
	called, done := make(chan bool, 2), false
	s := newSite(t, 0, func(_ http.Header, r *http.Request) (int, any, error) {
		called <- true
		_, err := ReadBody(r)
		done = err == nil
		return http.StatusOK, Empty{}, err
	})
	s.router.leaving = 50 * time.Millisecond
	for _, begins := range []string{"before", "after"} {
		c := s.begun(t, 1_000_000, "x")
		go func() {
			pace := time.NewTicker(25 * time.Millisecond)
			defer pace.Stop()
			for c.Send("x") == nil {
				<-pace.C
			}
		}()
		<-called
		if begins == "before" {
			s.LameDuck()
		}
		wantAnswer(t, c, http.StatusServiceUnavailable, "nothing was changed; send it to another member")
	}
	if done {
		t.Error("the handler completed the request")
	}
}

func TestDrain_NonResumableBodyGetsMoreTime(t *testing.T) {
	called := make(chan bool, 2)
	s := newSite(t, 0, func(_ http.Header, r *http.Request) (int, any, error) {
		if r.ContentLength > 10 {
			Resumable(r)
		}
		called <- true
		_, err := ReadBody(r)
		return http.StatusOK, Empty{}, err
	})
	s.router.leaving = 5 * time.Minute
	c, resumable := s.begun(t, 10, "bytes"), s.begun(t, 11, "bytes")
	for range 2 {
		<-called
	}
	s.LameDuck()
	wantAnswer(t, resumable, http.StatusServiceUnavailable, "the data received so far is kept")
	if err := c.Send("bytes"); err != nil {
		t.Fatal(err)
	}
	wantAnswer(t, c, http.StatusOK, "")
}

func TestBody_DeadlineClearedOnceFullyRead(t *testing.T) {
	for _, leaves := range []bool{false, true} {
		read := make(chan bool)
		s := newSite(t, 50*time.Millisecond, func(_ http.Header, r *http.Request) (int, any, error) {
			Resumable(r)
			if _, err := io.ReadAll(r.Body); err != nil {
				return 0, nil, err
			}
			close(read)
			select {
			case <-r.Context().Done():
				return 0, nil, r.Context().Err()
			case <-time.After(shortDrainTimeout + shortDrainTimeout/2):
				return http.StatusOK, Empty{}, nil
			}
		})
		c := s.begun(t, 5, "bytes")
		<-read
		if leaves {
			s.LameDuck()
		}
		wantAnswer(t, c, http.StatusOK, "")
	}
}

func TestBody_EarlyRefusalClosesConnection(t *testing.T) {
	s := newSite(t, 0, func(http.Header, *http.Request) (int, any, error) {
		return 0, nil, model.Problemf(model.Unauthorized, "log in")
	})
	begun := strings.Repeat("x", 10000)
	for name, more := range map[string]string{
		"length":  "Content-Length: 60000000\r\n\r\n" + begun,
		"chunked": "Transfer-Encoding: chunked\r\n\r\n10000\r\n" + begun,
		// With Expect the client sends no body until told to, so the server may close at once.
		"asking": "Expect: 100-continue\r\nContent-Length: 60000000\r\n\r\n",
	} {
		c := s.MustDial(t)
		send(t, c, more)
		if r := wantAnswer(t, c, http.StatusUnauthorized, "log in"); !r.Close {
			t.Errorf("%s: the connection stayed open", name)
		}
		defer func() { // the server lingers on all three at once
			if rest, err := io.ReadAll(c.In); len(rest) > 0 {
				t.Errorf("%s: unexpected further data %q, %v", name, rest, err)
			}
		}()
	}
}

func TestBody_ConnectionKeptOnceFullyRead(t *testing.T) {
	count := 0
	s := newSite(t, 0, func(_ http.Header, r *http.Request) (int, any, error) {
		var into map[string]int
		if err := ReadStrict(r, &into); err != nil {
			return 0, nil, err
		}
		if count++; count > 1 {
			return 0, nil, model.Problemf(model.Conflict, "again")
		}
		return http.StatusCreated, into, nil
	})
	c := s.MustDial(t)
	for _, want := range []int{201, 409, 409} {
		send(t, c, "Content-Length: 7\r\n\r\n"+`{"a":1}`)
		if r := wantAnswer(t, c, want, ""); r.Close {
			t.Errorf("%d: the connection was closed", want)
		}
	}
}

func TestBody_IdleTimeout(t *testing.T) {
	s := newSite(t, 50*time.Millisecond, func(_ http.Header, r *http.Request) (int, any, error) {
		_, err := ReadBody(r)
		return http.StatusOK, Empty{}, err
	})
	if r := wantAnswer(t, s.begun(t, 1000, "the beginning"), http.StatusBadRequest, "bytes arrived in 50ms"); !r.Close {
		t.Error("the connection stayed open")
	}
}

// An authenticated upload has no overall timeout, but must keep a minimum rate.
func TestBody_MinimumRate(t *testing.T) {
	s := newSite(t, 200*time.Millisecond, func(_ http.Header, r *http.Request) (int, any, error) {
		n, err := io.Copy(io.Discard, r.Body)
		return http.StatusOK, n, err
	})
	c := s.begun(t, 1<<20, "x")
	go func() {
		pace := time.NewTicker(5 * time.Millisecond)
		defer pace.Stop()
		for c.Send("x") == nil {
			<-pace.C
		}
	}()
	wantAnswer(t, c, http.StatusBadRequest, "send at least 64 KiB in that time")

	slow := body{}
	for range 3 {
		slow.count(minProgressBytes-1, time.Minute)
		if slow.waited != time.Minute {
			t.Errorf("waited = %s, want 1m", slow.waited)
		}
		if slow.count(1, time.Second); slow.waited != 0 {
			t.Error("the idle timeout was not reset by progress")
		}
	}
}

func TestBody_AnonymousSizeLimit(t *testing.T) {
	called := false
	s := siteFor(t, "", 0, func(_ http.Header, r *http.Request) (int, any, error) {
		called = true
		raw, err := ReadBody(r)
		return http.StatusOK, len(raw), err
	})
	wantAnswer(t, s.begun(t, anonymousLimit, strings.Repeat("x", anonymousLimit)), http.StatusOK, fmt.Sprint(anonymousLimit))
	called = false
	wantAnswer(t, s.begun(t, 1<<30, strings.Repeat("x", anonymousLimit+1)), http.StatusRequestEntityTooLarge, "the limit of 65536 bytes without a login")
	if called {
		t.Error("the handler was called")
	}
}

// A body that arrives byte by byte never hits the idle timeout, but must still time out.
func TestBody_AnonymousTimeout(t *testing.T) {
	s := siteFor(t, "", 50*time.Millisecond, func(_ http.Header, r *http.Request) (int, any, error) { return http.StatusOK, Empty{}, nil })
	c := s.begun(t, 1000, "x")
	go func() {
		pace := time.NewTicker(5 * time.Millisecond)
		defer pace.Stop()
		for c.Send("x") == nil {
			<-pace.C
		}
	}()
	wantAnswer(t, c, http.StatusBadRequest, "not complete after 50ms")
}
