package authority

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cluster/route"
	"github.com/theseusd/theseus/internal/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// changeRequest has the leader make a new CA after the newest, or retire the current one. It
// names that by its fingerprint, so that it may be asked again.
type changeRequest struct {
	After  string `json:"after"`
	Retire string `json:"retire"`
}

// Rotate makes a new CA for the API, which takes the place of the current one once that is
// retired.
func (a *Authority) Rotate(ctx context.Context) error {
	return a.request(ctx, "asked for a new CA for the API", func(cas model.Authorities) (r changeRequest, err error) {
		r.After, err = pki.Fingerprint(cas.Newest().Cert)
		return r, err
	})
}

// Retire has the new CA sign from now on, and clients that do not know it refuse the API. It waits
// a while for the members to have certificates of it: joiners refuse others from now on.
func (a *Authority) Retire(ctx context.Context) error {
	err := a.request(ctx, "asked for the current CA of the API to be retired", func(cas model.Authorities) (r changeRequest, err error) {
		if cas.Next == nil {
			return r, model.Problemf(model.Conflict, "retire the CA of the API: there is none to take its place: make one with `theseus system ha rotate-ca`, and give clients the new tls/ca.pem first")
		}
		r.Retire, err = pki.Fingerprint(cas.Current.Cert)
		return r, err
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, a.Router.Limit())
	defer cancel()
	for again := time.Tick(lookAgain / 10); a.Commits.ReadIndex(ctx) == nil; {
		if served, err := a.served(ctx); served || err != nil {
			return nil
		}
		select {
		case <-again:
		case <-ctx.Done():
		}
	}
	return nil // it is retired; `theseus system ha ca` names the members that are late
}

func (a *Authority) request(ctx context.Context, what string, of func(model.Authorities) (changeRequest, error)) error {
	if err := a.Commits.ReadIndex(ctx); err != nil {
		return err
	}
	s, err := a.look()
	if err != nil {
		return err
	}
	if s.cas.Number == 0 {
		return model.Problemf(model.Conflict, "change the CA of the API: the cluster has the one of an earlier release until the upgrade of all members is completed: try again then")
	}
	r, err := of(s.cas)
	if err != nil {
		return err
	}
	if err := a.Commits.Note(ctx, model.AuditAdmin, what); err != nil {
		return err
	}
	return a.Router.Through(ctx, "change the CA of the API", func(ctx context.Context, leader string) error {
		return a.Calls.Call(ctx, leader, pathChange, r, nil)
	})
}

func (a *Authority) answerChange(ctx context.Context, _ string, body []byte) (any, error) {
	var r changeRequest
	if err := strictjson.Decode(body, &r); err != nil {
		return nil, model.Problemf(model.Malformed, "change the CA of the API: %w", err)
	}
	for {
		if !a.Raft.Leading() {
			return nil, a.Raft.NotLeader()
		}
		s, err := a.look()
		if err != nil {
			return nil, err
		}
		cas, done, err := s.changed(r, a.Keys.Clock.Now())
		if err != nil || done {
			return struct{}{}, err
		}
		if err := a.put(ctx, cas); !errors.Is(err, fsm.ErrConflict) {
			return struct{}{}, err
		}
	}
}

// changed is the CAs as r asks for; done is that they are so.
func (s sight) changed(r changeRequest, now time.Time) (cas model.Authorities, done bool, err error) {
	cas = s.cas
	if r.Retire == "" {
		newest, err := pki.Fingerprint(cas.Newest().Cert)
		if err != nil || newest != r.After {
			return cas, true, err
		}
		cas.Next, err = s.fresh(now)
		return cas, false, err
	}
	if slices.Contains(cas.Retired, r.Retire) || cas.Next == nil {
		return cas, true, nil
	}
	if s.outside(*cas.Next) {
		return cas, true, model.Problemf(model.Conflict, "retire the CA of the API: a voter was removed that has the key of the next one, too: make another with `theseus system ha rotate-ca`, and give clients the new tls/ca.pem first")
	}
	cas, err = s.succeeded(now)
	return cas, false, err
}

// succeeded has the next CA sign, or a new one if there is none that a member has the key of.
func (s sight) succeeded(now time.Time) (cas model.Authorities, err error) {
	cas = s.cas
	print, err := pki.Fingerprint(cas.Current.Cert)
	if err != nil {
		return cas, err
	}
	next := cas.Next
	if next == nil || !s.readable(*next) {
		if next, err = s.fresh(now); err != nil {
			return cas, err
		}
	}
	cas.Current, cas.Next, cas.Retired = *next, nil, append(slices.Clone(cas.Retired), print)
	return cas, nil
}

// Settle waits a while for the leader to make a new CA, if somebody has the key of the only one who
// is no member any more. It is made all the same if nobody waits.
func (a *Authority) Settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, route.HoldLimit)
	defer cancel()
	for {
		changed := a.Store.Changed()
		if a.Commits.ReadIndex(ctx) != nil {
			return
		}
		if s, err := a.look(); err != nil || s.cas.Number == 0 || s.cas.Next != nil || !s.outside(s.cas.Current) {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
