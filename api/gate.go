package api

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/ledger"
)

const (
	startLimit = 10 * time.Second // time to wait for the store to open
	readLimit  = 10 * time.Second // timeout of a consistent read
)

// This file admits a request once this member can answer it: its dependencies are open, its store has
// not stopped, and its records are fresh enough.

// starting returns why this member does not serve yet.
func (a *API) starting() *model.Problem {
	why := "its store is not open yet"
	if reason := a.awaited.Load(); reason != nil {
		why = *reason
	}
	return model.Problemf(model.Unavailable, "this member is starting: %s", why)
}

// whenStarted holds a request until the dependencies are open, which takes milliseconds after a
// swap.
func (a *API) whenStarted(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		select {
		case <-a.started:
			return next(h, r)
		default:
		}
		limit := time.NewTimer(startLimit)
		defer limit.Stop()
		select {
		case <-a.started:
			return next(h, r)
		case <-limit.C:
			return 0, nil, a.starting()
		case <-r.Context().Done():
			return 0, nil, r.Context().Err()
		}
	}
}

// atOnce combines whenStarted and unlessStopped, but refuses a request instead of waiting for the start.
func (a *API) atOnce(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		select {
		case <-a.started:
			return a.unlessStopped(next)(h, r)
		default:
			return 0, nil, a.starting()
		}
	}
}

// unlessStopped refuses every request if the store has stopped (S11).
func (a *API) unlessStopped(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		if err := a.Store.Fault(); err != nil {
			return 0, nil, err
		}
		return next(h, r)
	}
}

// indexed adds the applied index to the response of a write.
func (a *API) indexed(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		status, body, err := next(h, r)
		a.setIndex(h)
		return status, body, err
	}
}

// current adds the applied index to the response of a read. For a consistent read it first brings
// the store up to date.
func (a *API) current(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		if err := a.catchUp(r); err != nil {
			return 0, nil, err
		}
		a.setIndex(h) // set before reading, so the response is at least as new as the index
		return next(h, r)
	}
}

// reread brings the store up to date before a read-modify-write. The client may have read newer
// data from another member.
func (a *API) reread(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		if err := a.readIndex(r); err != nil {
			return 0, nil, err
		}
		return next(h, r)
	}
}

// named is like aimed for a write. It also brings the store up to date, since the client may have seen a newer state of the
// upgrade on another member.
func (a *API) named(next rest.Handler) rest.Handler {
	return aimed(a.reread(a.unambiguous(next)))
}

// aimed adds the upgrade that a request names, if any, to the request's context.
func aimed(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		name, err := namedRun(r)
		if err != nil {
			return 0, nil, err
		}
		with := target.With
		if r.Header.Get(target.ImpliedHeader) == "true" {
			with = target.Implying
		}
		return next(h, r.WithContext(with(r.Context(), name)))
	}
}

// unambiguous refuses a request whose context names more than one run.
func (a *API) unambiguous(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		p, err := ledger.Look(a.Store)
		if err != nil {
			return 0, nil, err
		}
		if err := target.CheckUnique(target.Name(r.Context()), p.Runs); err != nil {
			return 0, nil, err
		}
		return next(h, r)
	}
}

// namedRun returns the name in a request's header, or "".
func namedRun(r *http.Request) (string, error) {
	names := r.Header.Values(target.Header)
	switch {
	case len(names) == 0:
		return "", nil
	case len(names) > 1 || !target.Valid(names[0]):
		return "", model.Problemf(model.Malformed, "header %s: expected one value: NAME, NAME@VERSION, the ID of a run, "+
			"or sha256:<64 hex digits> as in the archive param of the upgrade status", target.Header)
	}
	return names[0], nil
}

func (a *API) setIndex(h http.Header) {
	h.Set("X-Theseus-Index", strconv.FormatUint(a.Store.Applied(), 10))
}

func (a *API) catchUp(r *http.Request) error {
	consistent, err := rest.QuerySwitch(r, "consistent")
	if !consistent || err != nil {
		return err
	}
	return a.readIndex(r)
}

func (a *API) readIndex(r *http.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), readLimit)
	defer cancel()
	return a.Cluster.ReadIndex(ctx)
}
