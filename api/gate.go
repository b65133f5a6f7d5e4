package api

import (
	"context"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/upgrader/ledger"
)

const (
	startLimit = 10 * time.Second // time to wait for the store to open
	readLimit  = 10 * time.Second // timeout of a consistent read
)

// gate admits a request once this member can answer it: its dependencies are open, its store has
// not stopped, and its records are fresh enough.
type gate struct {
	started  chan struct{}
	awaited  atomic.Pointer[string] // reason for a slow start
	draining atomic.Bool            // the server is about to restart

	// The fields below may be read only after started is closed.
	self    string // this member's ID
	store   *store.Store
	cluster Cluster
	public  bool // the metrics need no login
}

// open releases waiting requests. Call it once.
func (g *gate) open(d Deps) {
	g.self, g.store, g.cluster, g.public = d.Self.ID, d.Store, d.Cluster, d.MetricsPublic
	close(g.started)
}

// starting returns why this member does not serve yet.
func (g *gate) starting() *model.Problem {
	why := "its store is not open yet"
	if reason := g.awaited.Load(); reason != nil {
		why = *reason
	}
	return model.Problemf(model.Unavailable, "this member is starting: %s", why)
}

// whenStarted holds a request until the dependencies are open, which takes milliseconds after a
// swap.
func (g *gate) whenStarted(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		select {
		case <-g.started:
			return next(h, r)
		default:
		}
		limit := time.NewTimer(startLimit)
		defer limit.Stop()
		select {
		case <-g.started:
			return next(h, r)
		case <-limit.C:
			return 0, nil, g.starting()
		case <-r.Context().Done():
			return 0, nil, r.Context().Err()
		}
	}
}

// atOnce combines whenStarted and unlessStopped, but refuses a request instead of waiting for the start.
func (g *gate) atOnce(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		select {
		case <-g.started:
			return g.unlessStopped(next)(h, r)
		default:
			return 0, nil, g.starting()
		}
	}
}

// unlessStopped refuses every request if the store has stopped (S11).
func (g *gate) unlessStopped(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		if err := g.store.Fault(); err != nil {
			return 0, nil, err
		}
		return next(h, r)
	}
}

// indexed adds the applied index to the response of a write.
func (g *gate) indexed(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		status, body, err := next(h, r)
		g.setIndex(h)
		return status, body, err
	}
}

// current adds the applied index to the response of a read. For a consistent read it first brings
// the store up to date.
func (g *gate) current(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		if err := g.catchUp(r); err != nil {
			return 0, nil, err
		}
		g.setIndex(h) // set before reading, so the response is at least as new as the index
		return next(h, r)
	}
}

// reread brings the store up to date before a read-modify-write. The client may have read newer
// data from another member.
func (g *gate) reread(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		if err := g.readIndex(r); err != nil {
			return 0, nil, err
		}
		return next(h, r)
	}
}

// named adds the upgrade that a request names, if any, to the request's context. In either case it brings the
// store up to date, since the client may have seen a newer state of the upgrade on another member.
func (g *gate) named(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		name, err := namedRun(r)
		if err != nil {
			return 0, nil, err
		}
		if name == "" {
			return g.reread(next)(h, r)
		}
		return g.reread(g.unambiguous(next))(h, r.WithContext(target.With(r.Context(), name)))
	}
}

// unambiguous refuses a request whose context names more than one run.
func (g *gate) unambiguous(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		p, err := ledger.Look(g.store)
		if err != nil {
			return 0, nil, err
		}
		if err := target.CheckUnique(target.Name(r.Context()), p.Runs()); err != nil {
			return 0, nil, err
		}
		return next(h, r)
	}
}

// namedRun returns the ID or digest in a request's header, or "".
func namedRun(r *http.Request) (string, error) {
	names := r.Header.Values(target.Header)
	switch {
	case len(names) == 0:
		return "", nil
	case len(names) > 1 || !target.Valid(names[0]):
		return "", model.Problemf(model.Malformed, "header %s: expected one value: the ID of a run, or sha256:<64 hex digits>, "+
			"as in the archive param of the upgrade status", target.Header)
	}
	return names[0], nil
}

func (g *gate) setIndex(h http.Header) {
	h.Set("X-Theseus-Index", strconv.FormatUint(g.store.Applied(), 10))
}

func (g *gate) catchUp(r *http.Request) error {
	consistent, err := rest.QuerySwitch(r, "consistent")
	if !consistent || err != nil {
		return err
	}
	return g.readIndex(r)
}

func (g *gate) readIndex(r *http.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), readLimit)
	defer cancel()
	return g.cluster.ReadIndex(ctx)
}
