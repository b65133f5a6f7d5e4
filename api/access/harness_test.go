package access

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

const basic = "Basic YWRtaW46c2VjcmV0" // admin:secret

// member serves two routes behind access control, on a real store with user admin, password "secret". It
// applies proposals directly, without Raft.
type member struct {
	control *Control
	router  *rest.Router
	store   *store.Store
	passes  map[string]model.Pass // by secret

	mu      sync.Mutex // guards the fields below
	index   uint64
	reads   int    // consistent reads
	noIndex error  // returned by ReadIndex
	late    func() // run by ReadIndex, to apply entries that this member has not applied yet

	noPropose error // returned by Propose
}

func newMember(t *testing.T) *member {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close the store: %v", err)
		}
	})
	m := &member{store: s, passes: map[string]model.Pass{}}
	m.control = New(Config{Records: s, Cluster: m, Through: "n1", Log: slog.New(slog.DiscardHandler), Pass: func(secret string) (model.Pass, bool) {
		p, ok := m.passes[secret]
		return p, ok
	}})
	m.router = rest.New(slog.New(slog.DiscardHandler), func(err error) error { return err })
	m.router.Get(rest.Root+"/info", m.router.Endpoint(func(_ http.Header, r *http.Request) (int, any, error) {
		return http.StatusOK, rest.User(r), nil
	}, m.loggedIn))
	m.router.Get(rest.Root+"/token", m.router.Endpoint(func(_ http.Header, r *http.Request) (int, any, error) {
		secret, err := m.control.Issue(r, time.Hour, "")
		return http.StatusOK, rest.Page{Data: []byte(secret)}, err
	}, m.loggedIn))
	m.must(t, fsm.OpClusterInit, fsm.ClusterInit{
		Cluster: model.Cluster{ID: "c1", Version: "1.0.0"},
		Admin:   model.User{Name: "admin", Password: HashPassword("secret"), Role: "admin"}})
	return m
}

func (m *member) loggedIn(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		r, err := m.control.LogIn(r, Viewer)
		if err != nil {
			return 0, nil, err
		}
		return next(h, r)
	}
}

func (m *member) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.noPropose != nil {
		return fsm.Answer{}, m.noPropose
	}
	m.index++
	return m.store.Apply([]store.Entry{{Index: m.index, Term: 1, Data: c.Encode()}})[0], nil
}

func (m *member) ReadIndex(context.Context) error {
	m.mu.Lock()
	late, err := m.late, m.noIndex
	m.reads, m.late = m.reads+1, nil
	m.mu.Unlock()
	if late != nil {
		late()
	}
	return err
}

func (m *member) must(t *testing.T, op fsm.Op, body any) {
	t.Helper()
	answer, err := m.Propose(t.Context(), fsm.New(op, body))
	if err := errors.Join(err, answer.Err()); err != nil {
		t.Fatalf("%s: %v", op, err)
	}
}

func (m *member) get(path, auth string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, rest.Root+path, nil)
	r.Header.Set("Authorization", auth)
	w := httptest.NewRecorder()
	m.router.ServeHTTP(w, r)
	return w
}

// status returns the HTTP status of a request with the given login.
func (m *member) status(auth string) int { return m.get("/info", auth).Code }

// token requests a token with the given login.
func (m *member) token(t *testing.T, auth string) string {
	t.Helper()
	w := m.get("/token", auth)
	if w.Code != http.StatusOK || w.Body.Len() == 0 {
		t.Fatalf("got %d %s", w.Code, w.Body)
	}
	return w.Body.String()
}
