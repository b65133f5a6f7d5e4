package main

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// fakeManager plays the service manager: it listens on the socket and sets the environment.
func fakeManager(t *testing.T, name string, env map[string]string) (*net.UnixConn, *serviceManager) {
	t.Helper()
	c, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	t.Setenv("NOTIFY_SOCKET", name)
	for key, value := range env {
		t.Setenv(key, value)
	}
	return c, newServiceManager(slog.New(slog.DiscardHandler))
}

func hear(t *testing.T, c *net.UnixConn) string {
	t.Helper()
	if err := c.SetReadDeadline(time.Now().Add(5 * time.Minute)); err != nil {
		t.Fatal(err)
	}
	raw := make([]byte, 4096)
	n, err := c.Read(raw)
	if err != nil {
		t.Fatalf("no notification received: %v", err)
	}
	return string(raw[:n])
}

func TestSdNotify_Ready(t *testing.T) {
	for kind, name := range map[string]string{
		"file":     filepath.Join(t.TempDir(), "notify"),
		"abstract": "@theseus-notify-" + strconv.Itoa(os.Getpid()),
	} {
		t.Run(kind, func(t *testing.T) {
			c, m := fakeManager(t, name, nil)
			m.Ready("serving")
			if got := hear(t, c); got != "READY=1\nSTATUS=serving" {
				t.Errorf("unexpected notification %q", got)
			}
		})
	}
}

// Startup extends the timeout, and heartbeats stop when the main loop does.
func TestSdNotify_Heartbeats(t *testing.T) {
	c, m := fakeManager(t, filepath.Join(t.TempDir(), "notify"), map[string]string{
		"WATCHDOG_USEC": "20000", "WATCHDOG_PID": strconv.Itoa(os.Getpid())})
	m.maxSilence = 50 * time.Millisecond
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { m.KeepAlive(ctx); close(done) }()
	defer func() { cancel(); <-done }()
	if got := hear(t, c); got != "WATCHDOG=1" {
		t.Fatalf("unexpected notification %q", got)
	}
	if got := hear(t, c); got != "EXTEND_TIMEOUT_USEC=30000" {
		t.Fatalf("unexpected notification %q", got)
	}
	m.Ready("serving")
	round, stands := context.WithCancel(ctx)
	go func() {
		pass := time.NewTicker(time.Millisecond)
		defer pass.Stop()
		for round.Err() == nil { // simulate a running main loop
			m.Beat()
			<-pass.C
		}
	}()
	for pings := 0; pings < 20; { // many times the silence limit
		if hear(t, c) == "WATCHDOG=1" {
			pings++
		}
	}
	stands()
	for left := 20; ; left-- { // pings stop soon after the loop does
		if err := c.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Read(make([]byte, 64)); err != nil {
			return
		}
		if left == 0 {
			t.Fatal("heartbeats continue after the main loop stopped")
		}
	}
}

func TestSdNotify_IgnoresWatchdogOfOtherProcess(t *testing.T) {
	_, m := fakeManager(t, filepath.Join(t.TempDir(), "notify"), map[string]string{"WATCHDOG_USEC": "20000", "WATCHDOG_PID": "1"})
	if m.watchdog {
		t.Error("heartbeats enabled for another process's watchdog")
	}
}

func TestSdNotify_NoManager(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "")
	var log strings.Builder
	m := newServiceManager(slog.New(slog.NewTextHandler(&log, nil)))
	m.Ready("serving")
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	m.KeepAlive(ctx)
	if ctx.Err() != nil {
		t.Error("it sends heartbeats to no manager")
	}
	if log.Len() > 0 {
		t.Errorf("it has logged: %s", &log)
	}
}
