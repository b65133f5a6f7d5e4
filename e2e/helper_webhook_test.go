package e2e

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// webhook is a notification receiver. It fails every delivery until its receives method is called.
type webhook struct {
	*httptest.Server

	mu      sync.Mutex // guards the fields below
	up      bool
	refused int
	got     map[string]int    // how often each message was received, by id
	types   map[string]string // by id
}

// withWebhook configures c to notify a webhook that is down.
func withWebhook(t *testing.T, c *lab.Cluster) *webhook {
	t.Helper()
	h := &webhook{got: map[string]int{}, types: map[string]string{}}
	h.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.mu.Lock()
		defer h.mu.Unlock()
		if !h.up {
			h.refused++
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		var message struct {
			Type string
			Data model.NoticeData
		}
		check(t, json.NewDecoder(r.Body).Decode(&message))
		if message.Data.Trouble != "" {
			return // ignore troubles: on a slow machine a member may be down for longer than the grace period
		}
		id := r.Header.Get("Webhook-Id")
		h.got[id]++
		h.types[id] = message.Type
	}))
	t.Cleanup(h.Close)
	file := filepath.Join(t.TempDir(), "url")
	check(t, os.WriteFile(file, []byte(h.URL+"/secret\n"), 0o600))
	must[string](t)(c.CLI(testContext(t), c.Members[0], "notify", "set", "ops", "--url-file", file))
	said, err := c.CLI(testContext(t), c.Members[0], "notify", "test", "ops", "-o", "table")
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil || h.refused != len(c.Members) || strings.Count(said, "503 Service Unavailable") != len(c.Members) || strings.Contains(said, "secret") {
		t.Errorf("%d members have tried a webhook that is down: %v\n%s", h.refused, err, said)
	}
	h.refused = 0
	return h
}

// called waits for a failed delivery.
func (h *webhook) called(t *testing.T) {
	t.Helper()
	check(t, lab.Until(testContext(t), "a member to call the webhook", func() (bool, error) {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.refused > 0, nil
	}))
}

// receives brings the webhook up, waits until no message is pending, and checks that it got messages of these
// types, each once.
func (h *webhook) receives(t *testing.T, c *lab.Cluster, types ...string) {
	t.Helper()
	h.mu.Lock()
	h.up = true
	h.mu.Unlock()
	ctx := testContext(t)
	check(t, lab.Until(ctx, "every message to be received", func() (bool, error) {
		var all []model.ReceiverStatus
		err := c.Get(ctx, c.Members[0], "/api/v3/notifications", &all)
		h.mu.Lock()
		defer h.mu.Unlock()
		seen := slices.Collect(maps.Values(h.types))
		return err == nil && all[0].Waiting == 0 && !slices.ContainsFunc(types, func(one string) bool { return !slices.Contains(seen, one) }), err
	}))
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, times := range h.got {
		if times != 1 || !slices.Contains(types, h.types[id]) {
			t.Errorf("message %s, %s, was received %d times", id, h.types[id], times)
		}
	}
	t.Logf("%d calls in vain, then %v", h.refused, h.types)
}
