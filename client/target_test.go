package client

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

// namingMember refuses an action that names another upgrade than the recorded one. It always reports package
// "sha256:a" as staged, whichever upgrade is recorded.
type namingMember struct {
	mu       sync.Mutex
	onRecord string
	named    []string // the header of each action
}

func (m *namingMember) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/stage") {
		fmt.Fprint(w, `{"Path":"sha256:a"}`)
		return
	}
	if r.Method != http.MethodGet {
		name := r.Header.Get("X-Theseus-Upgrade")
		if name != "" && name != m.onRecord {
			w.WriteHeader(http.StatusConflict)
			fmt.Fprint(w, `{"Messages":["the cluster has another upgrade"],"Code":409}`)
			return
		}
		m.named = append(m.named, name)
	}
	fmt.Fprintf(w, `{"Params":{"status":"working","archive":%q,"to-version":"1.1.0"}}`, m.onRecord)
}

func (m *namingMember) client(t *testing.T) *Client {
	t.Helper()
	server := httptest.NewTLSServer(m)
	t.Cleanup(server.Close)
	c, err := New(Config{Endpoint: server.URL, Insecure: true})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func allActions(t *testing.T, c *Client) []error {
	ctx := t.Context()
	_, start := c.Start(ctx, RunOptions{})
	_, pause := c.Pause(ctx)
	_, resume := c.Resume(ctx)
	_, rollback := c.Rollback(ctx)
	_, unstage := c.Unstage(ctx)
	return []error{start, pause, resume, rollback, unstage, c.Cancel(ctx), c.Complete(ctx, nil, &struct{}{})}
}

func isConflict(err error) bool {
	var refusal *model.Error
	return errors.As(err, &refusal) && refusal.Code == http.StatusConflict
}

func TestActions_SendUpgradeHeader(t *testing.T) {
	m := &namingMember{onRecord: "sha256:b"}
	c := m.client(t)
	for i, err := range allActions(t, c.ForUpgrade("sha256:a")) {
		if !isConflict(err) || len(m.named) > 0 {
			t.Fatalf("action %d for another upgrade: %v; accepted: %v", i, err, m.named)
		}
	}
	if err := errors.Join(allActions(t, c)...); err != nil || !slices.Equal(m.named, slices.Repeat([]string{"sha256:b"}, 7)) {
		t.Errorf("the actions named %v: %v", m.named, err)
	}
}

func TestStart_RefusedIfStagedPackageWasReplaced(t *testing.T) {
	m := &namingMember{onRecord: "sha256:b"}
	c := m.client(t)
	if _, _, err := c.Stage(t.Context(), strings.NewReader("a"), 1); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Start(t.Context(), RunOptions{}); !isConflict(err) {
		t.Errorf("another package than the staged one was started: %v", err)
	}
}

func TestFollower_UpgradeReplaced(t *testing.T) {
	m := &namingMember{onRecord: "sha256:a"}
	_, err := Follower{Client: m.client(t), Every: time.Millisecond, Silence: time.Hour,
		Until: func(u Upgrade) bool { return u.Archive == "sha256:b" },
		See: func(Upgrade) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.onRecord = "sha256:b"
		}}.Run(t.Context())
	if !errors.Is(err, ErrCleared) {
		t.Errorf("followed another upgrade: %v", err)
	}
}
