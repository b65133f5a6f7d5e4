// Package testrecords gives tests a real store that applies commands without Raft.
package testrecords

import (
	"context"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// Records is the store of a cluster with the ID "c" at version 1.0.0. It is not safe for concurrent use.
type Records struct {
	*store.Store
	Now    time.Time // the time of every command
	Refuse error     // if set, every proposal fails with it
	t      testing.TB
}

// New returns the records of a new cluster at a protocol level.
func New(t testing.TB, level int) *Records {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	r := &Records{Store: s, Now: time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC), t: t}
	r.Do(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: level}, Admin: model.User{Name: "admin"}})
	return r
}

// Propose applies a command.
func (r *Records) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	if r.Refuse != nil {
		return fsm.Answer{}, r.Refuse
	}
	c.At = model.Stamp(r.Now)
	return r.Apply([]store.Entry{{Index: r.Applied() + 1, Term: 1, Data: c.Encode()}})[0], r.Fault()
}

// Do applies a command that must succeed.
func (r *Records) Do(op fsm.Op, body any) {
	r.t.Helper()
	if a, err := r.Propose(r.t.Context(), fsm.New(op, body)); err != nil || a.Err() != nil {
		r.t.Fatalf("%s: %v, %v", op, err, a.Err())
	}
}

// Read calls read on a view of the records and returns its result. An error fails the test.
func Read[T any](r *Records, read func(*fsm.View) (T, error)) (found T) {
	r.t.Helper()
	found, err := fsm.Read(r, read)
	if err != nil {
		r.t.Fatal(err)
	}
	return found
}
