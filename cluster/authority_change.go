package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// caChange asks the leader to create a successor to the newest CA, or to retire the current CA. It names
// the existing CA by fingerprint, which makes the request idempotent.
type caChange struct {
	After  string `json:"after"`
	Retire string `json:"retire"`
}

// RotateCA creates a new API CA, which takes over when the current one is retired.
func (n *Node) RotateCA(ctx context.Context) error {
	return n.requestCAChange(ctx, "asked for a new CA for the API", func(cas model.Authorities) (r caChange, err error) {
		r.After, err = pki.Fingerprint(cas.Newest().Cert)
		return r, err
	})
}

// RetireCA switches signing to the new CA. Clients that do not trust that CA can no longer connect. RetireCA
// waits briefly for the members to get certificates from the new CA, because joiners now reject certificates
// from any other CA.
func (n *Node) RetireCA(ctx context.Context) error {
	err := n.requestCAChange(ctx, "asked for the current CA of the API to be retired", func(cas model.Authorities) (r caChange, err error) {
		if cas.Next == nil {
			return r, model.Problemf(model.Conflict, "retire the API CA: there is no next CA: make one with `theseus system ha rotate-ca`, and give clients the new tls/ca.pem first")
		}
		r.Retire, err = pki.Fingerprint(cas.Current.Cert)
		return r, err
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, n.router.limit())
	defer cancel()
	for again := time.Tick(caRetryDelay / 10); n.ReadIndex(ctx) == nil; {
		if served, err := n.allServed(ctx); served || err != nil {
			return nil
		}
		select {
		case <-again:
		case <-ctx.Done():
		}
	}
	return nil // the CA is retired even if some members still use it; `theseus system ha ca` lists those members
}

func (n *Node) requestCAChange(ctx context.Context, what string, of func(model.Authorities) (caChange, error)) error {
	if err := n.ReadIndex(ctx); err != nil {
		return err
	}
	s, err := n.readCAState()
	if err != nil {
		return err
	}
	if s.cas.Number == 0 {
		return model.Problemf(model.Conflict, "change the API CA: the cluster has not recorded its CA yet: try again")
	}
	r, err := of(s.cas)
	if err != nil {
		return err
	}
	if err := n.Note(ctx, model.AuditAdmin, what); err != nil {
		return err
	}
	return n.callLeader(ctx, "change the API CA", pathChange, r, nil)
}

func (n *Node) answerChange(ctx context.Context, _ string, r caChange) (any, error) {
	for {
		if !n.raft.Leading() {
			return nil, n.raft.NotLeader()
		}
		s, err := n.readCAState()
		if err != nil {
			return nil, err
		}
		cas, done, err := s.changed(r, n.Keys.Clock.Now())
		if err != nil || done {
			return struct{}{}, err
		}
		if err := n.putCAs(ctx, cas); !errors.Is(err, fsm.ErrConflict) {
			return struct{}{}, err
		}
	}
}

// changed returns the CAs after applying r. done is true if there is nothing to commit.
func (s caState) changed(r caChange, now time.Time) (cas model.Authorities, done bool, err error) {
	cas = s.cas
	if r.Retire == "" {
		newest, err := pki.Fingerprint(cas.Newest().Cert)
		if err != nil || newest != r.After {
			return cas, true, err
		}
		cas.Next, err = s.newCA(now)
		return cas, false, err
	}
	if slices.Contains(cas.Retired, r.Retire) || cas.Next == nil {
		return cas, true, nil
	}
	if s.exposed(*cas.Next) {
		return cas, true, model.Problemf(model.Conflict, "retire the API CA: a removed voter also has the next CA's key: make another with `theseus system ha rotate-ca`, and give clients the new tls/ca.pem first")
	}
	cas, err = s.promoteNext(now)
	return cas, false, err
}

// promoteNext makes the next CA current. If there is no next CA, or no member has its key, promoteNext
// creates a new one first.
func (s caState) promoteNext(now time.Time) (cas model.Authorities, err error) {
	cas = s.cas
	fingerprint, err := pki.Fingerprint(cas.Current.Cert)
	if err != nil {
		return cas, err
	}
	next := cas.Next
	if next == nil || !s.readable(*next) {
		if next, err = s.newCA(now); err != nil {
			return cas, err
		}
	}
	cas.Current, cas.Next, cas.Retired = *next, nil, append(slices.Clone(cas.Retired), fingerprint)
	return cas, nil
}

// awaitNewCA waits briefly for the leader to create a new CA. It waits only if there is a single CA and a removed
// member has that CA's key. The leader creates the new CA whether or not awaitNewCA is called.
func (n *Node) awaitNewCA(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, holdLimit)
	defer cancel()
	for {
		changed := n.Store.Changed()
		if n.ReadIndex(ctx) != nil {
			return
		}
		if s, err := n.readCAState(); err != nil || s.cas.Number == 0 || s.cas.Next != nil || !s.exposed(s.cas.Current) {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
