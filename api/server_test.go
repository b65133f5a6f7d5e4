package api

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/gracefultest"
)

// S3: no request is lost while successive servers take over the listener, as the daemon's binaries do.
func TestServerSwap_LosesNoRequest(t *testing.T) {
	m := readyMember(t)
	s := newSite(t)
	m.want(t, "POST", "/api/v3/profiles", sent, 201, "")
	auth := "Bearer " + m.token(t, "")
	texts := []string{gracefultest.Request("GET", "/api/v3/profiles/p1", auth, "\r\n"), gracefultest.Request("POST", "/api/v3/profiles/p1/params/k", auth, "Content-Length: 2\r\n\r\n17")}
	var over atomic.Bool
	var group sync.WaitGroup
	callers := make([]*gracefultest.Caller, 8)
	served := make(chan bool, 1) // signals that a request was served since the last check
	for i := range callers {
		c := &gracefultest.Caller{Site: s.Site, Fresh: i%2 == 0, Text: texts[i/2%2]}
		pace := []time.Duration{1, 30 * time.Millisecond}[i/4]
		if i == 7 {
			c.Fresh, c.Silent = true, 1500*time.Millisecond // longer than a server waits for a silent connection
		}
		callers[i] = c
		group.Go(func() {
			tick := time.NewTicker(pace)
			defer tick.Stop()
			for ; !over.Load() && !t.Failed(); <-tick.C {
				if err := c.Once(); err != nil {
					t.Errorf("caller %d: %v", i, err)
				}
				select {
				case served <- true:
				default:
				}
			}
		})
	}
	now := s.serve(t, m.API)
	handed := 0
	for range 12 {
		was := make([]int64, len(callers))
		for i, c := range callers {
			was[i] = c.Count.Load()
		}
		for !t.Failed() && slices.ContainsFunc(callers, func(c *gracefultest.Caller) bool {
			return c.Silent == 0 && c.Count.Load() < was[slices.Index(callers, c)]+5
		}) {
			<-served
		}
		now.Tolerate(5 * time.Minute)
		left := gracefultest.Leave(t, now)
		handed += len(left)
		now.Recover() // the API now belongs to the next server
		now = s.serve(t, m.API, left...)
	}
	over.Store(true)
	group.Wait()
	for i, c := range callers {
		t.Logf("caller %d: %d answers", i, c.Count.Load())
	}
	if handed == 0 {
		t.Error("no connection was handed on")
	}
}

func TestLameDuck_ClosesConnections(t *testing.T) {
	m := readyMember(t)
	s := newSite(t)
	srv := s.serve(t, m.API)
	c := s.MustDial(t)
	ask := func() *http.Response {
		t.Helper()
		if err := c.Send(gracefultest.Request("GET", "/readyz", "", "\r\n")); err != nil {
			t.Fatal(err)
		}
		r, _, err := c.Receive("GET")
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	if r := ask(); r.Close || r.StatusCode != 200 {
		t.Errorf("before: %d, close %v", r.StatusCode, r.Close)
	}
	srv.LameDuck()
	if r := ask(); !r.Close || r.StatusCode != 503 {
		t.Errorf("lame duck: %d, close %v", r.StatusCode, r.Close)
	}
	if _, err := c.In.ReadByte(); !errors.Is(err, io.EOF) {
		t.Errorf("the connection is still open: %v", err)
	}
	srv.Recover()
	c = s.MustDial(t)
	if r := ask(); r.Close || r.StatusCode != 200 {
		t.Errorf("recovered: %d, close %v", r.StatusCode, r.Close)
	}
}

func TestShutdown_ReportsCutConnections(t *testing.T) {
	m := readyMember(t)
	s := newSite(t)
	started, ended := make(chan struct{}), make(chan error, 1)
	m.upgrader.upload = func(_ context.Context, body io.Reader) error {
		close(started)
		_, err := io.Copy(io.Discard, body)
		ended <- err
		return err
	}
	srv := s.serve(t, m.API)
	c := s.MustDial(t)
	if err := c.Send(gracefultest.Request("POST", "/api/v3/system/upgrade/stage", m.basic, "Content-Length: 1000\r\n\r\nthe beginning")); err != nil {
		t.Fatal(err)
	}
	<-started
	over, cancel := context.WithCancel(context.Background())
	cancel()
	err := srv.Shutdown(over)
	if err == nil || !strings.Contains(err.Error(), "1 connections were cut") {
		t.Errorf("shut down: %v", err)
	}
	if err := <-ended; err == nil {
		t.Errorf("the upload succeeded, want an error")
	}
}
