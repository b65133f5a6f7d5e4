package main

import (
	"context"
	"encoding/pem"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// A second daemon knows only its own listen address, and the process that answers there may not be the lock's
// holder.
func TestLockOrYield_IdentifiesHolder(t *testing.T) {
	s := httptest.NewTLSServer(http.NotFoundHandler())
	defer s.Close()
	s.Config.Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	own := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	other, _, err := pki.NewCA("other")
	if err != nil {
		t.Fatal(err)
	}
	there := s.Listener.Addr().String()
	for what, one := range map[string]struct {
		listen, word string
		server       []byte
	}{
		"the same address": {there, "", own},
		"a free address":   {freeAddress(t), "refused", own},
		"another member's": {there, "another member answers at that address", other},
		"a damaged file":   {there, "damaged", []byte("x")},
	} {
		dir := t.TempDir()
		for name, text := range map[string][]byte{"ca.pem": own, "server.pem": one.server} {
			if err := os.MkdirAll(filepath.Join(dir, "tls"), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, "tls", name), text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		c := config.Config{DataDir: dir, Listen: one.listen}
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		err := askHealth(ctx, c)
		if one.word == "" {
			_, err = lockOrYield(ctx, c, slog.New(slog.DiscardHandler), func() error { return &binary.LockedError{Dir: dir, PID: 7} })
		}
		cancel()
		if one.word == "" && err != nil || one.word != "" && (err == nil || !strings.Contains(err.Error(), one.word)) {
			t.Errorf("%s: %v", what, err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second) // lockOrYield retries until this timeout
	defer cancel()
	_, err = lockOrYield(ctx, config.Config{DataDir: t.TempDir(), Listen: there}, slog.New(slog.DiscardHandler), func() error { return &binary.LockedError{PID: 7} })
	if err == nil || !strings.Contains(err.Error(), "in use by process 7") || strings.Contains(err.Error(), "is not healthy") {
		t.Errorf("without an answer: %v", err)
	}
}

// A process that was just killed holds the lock for a moment longer than its port.
func TestLockOrYield_HolderExits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tries := 0
		locked, err := lockOrYield(t.Context(), config.Config{DataDir: t.TempDir()}, slog.New(slog.DiscardHandler), func() error {
			if tries++; tries < 3 {
				return &binary.LockedError{PID: 1}
			}
			return nil
		})
		if !locked || err != nil {
			t.Errorf("lock not taken after %d tries, though it is free at the third: %v", tries, err)
		}
	})
}
