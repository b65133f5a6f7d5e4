package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// caState is the input for decisions about the CAs.
type caState struct {
	cluster model.Cluster
	cas     model.Authorities
	servers []consensus.Server
	keys    map[string]string // the public keys of servers, by id
}

func (n *Node) readCAState() (s caState, err error) {
	s.servers, s.keys = n.raft.Servers(), map[string]string{}
	err = n.Store.View(func(v *fsm.View) (err error) {
		if s.cluster, err = v.Cluster(); err != nil {
			return err
		}
		if s.cas, err = fsm.Authorities(v); err != nil {
			return err
		}
		for _, m := range s.servers {
			if s.keys[m.ID], err = fsm.Key(v, m.ID); err != nil {
				return err
			}
		}
		return nil
	})
	return s, err
}

// reconcileCAs commits the next needed change to the CAs, if this member is the leader.
func (n *Node) reconcileCAs(ctx context.Context) error {
	if !n.raft.Leading() {
		return nil
	}
	s, err := n.readCAState()
	if errors.Is(err, fsm.ErrNotFound) {
		return nil
	}
	if err != nil || fsm.Gate(fsm.OpAuthorityPut, s.cluster) != nil {
		return err
	}
	cas, why, err := n.desiredCAs(ctx, s)
	if err != nil || why == "" {
		return err
	}
	err = n.putCAs(ctx, cas)
	if errors.Is(err, fsm.ErrConflict) { // a concurrent change was committed first; the next check retries if needed
		return nil
	}
	if err == nil {
		n.Log.Info("changed the API CAs", "reason", why)
	}
	return err
}

// desiredCAs returns the CAs after the next needed change, and its reason. An empty reason means no change.
func (n *Node) desiredCAs(ctx context.Context, s caState) (cas model.Authorities, why string, err error) {
	now := n.Keys.Clock.Now()
	switch {
	case s.cluster.CAKey != nil:
		if slices.ContainsFunc(s.servers, func(m consensus.Server) bool { return s.keys[m.ID] == "" }) {
			return cas, "", nil
		}
		why = "the old CA's key was in the records of every member: give clients the new tls/ca.pem, then run `theseus system ha retire-ca`"
		cas.Current.Cert = s.cluster.CACert
		if cas.Current.Copies, err = s.seal(cas.Current, s.cluster.CAKey); err != nil {
			return cas, "", err
		}
	case !s.readable(s.cas.Current):
		why = "no remaining member has the old CA's key: clients need the new tls/ca.pem at once"
		cas, err = s.promoteNext(now)
		return cas, why, err
	case s.cas.Next != nil: // clients may already trust the next CA, so only an operator may replace it
		return n.sharedCAs(ctx, s)
	case s.exposed(s.cas.Current):
		cas, why = s.cas, "a removed voter had the old CA's key: give clients the new tls/ca.pem, then run `theseus system ha retire-ca`"
	case pki.Ageing(s.cas.Current.Cert, now):
		cas, why = s.cas, "the current CA has used two thirds of its lifetime: give clients the new tls/ca.pem, then run `theseus system ha retire-ca`"
	default:
		return n.sharedCAs(ctx, s)
	}
	cas.Next, err = s.newCA(now)
	return cas, why, err
}

// newCA creates a CA with a copy of its key for each voter.
func (s caState) newCA(now time.Time) (*model.Authority, error) {
	cert, key, err := pki.NewCA(s.cluster.ID)
	if err != nil {
		return nil, err
	}
	a := model.Authority{Cert: cert, Since: now.UTC().Format(time.RFC3339)}
	a.Copies, err = s.seal(a, key)
	return &a, err
}

// seal returns the encrypted copies of a CA's key, adding a copy for each voter that has none.
func (s caState) seal(a model.Authority, key []byte) ([]model.KeyCopy, error) {
	copies := slices.Clone(a.Copies)
	for _, m := range s.votersWithoutKey(a) {
		sealed, err := pki.Seal(a.Cert, key, s.keys[m.ID])
		if err != nil {
			return nil, fmt.Errorf("share the API CA's key with %s: %w", m.ID, err)
		}
		copies = slices.DeleteFunc(copies, func(c model.KeyCopy) bool { return c.Member == m.ID })
		copies = append(copies, model.KeyCopy{Member: m.ID, Key: s.keys[m.ID], Sealed: sealed})
	}
	return copies, nil
}

// votersWithoutKey returns the voters that have no copy of a CA's key.
func (s caState) votersWithoutKey(a model.Authority) (all []consensus.Server) {
	for _, m := range s.servers {
		if m.Voter && s.keys[m.ID] != "" && copyOf(a, m.ID, s.keys[m.ID]) == nil {
			all = append(all, m)
		}
	}
	return all
}

// readable reports whether any member has a CA's key.
func (s caState) readable(a model.Authority) bool {
	return slices.ContainsFunc(s.servers, func(m consensus.Server) bool { return copyOf(a, m.ID, s.keys[m.ID]) != nil })
}

// exposed reports whether a removed member has a CA's key.
func (s caState) exposed(a model.Authority) bool {
	return slices.ContainsFunc(a.Copies, func(c model.KeyCopy) bool {
		return !slices.ContainsFunc(s.servers, func(m consensus.Server) bool { return m.ID == c.Member })
	})
}

// sharedCAs returns the CAs with key copies added for the voters that have none.
func (n *Node) sharedCAs(ctx context.Context, s caState) (cas model.Authorities, why string, err error) {
	cas = s.cas
	for _, one := range []*model.Authority{&cas.Current, cas.Next} {
		if one == nil || len(s.votersWithoutKey(*one)) == 0 {
			continue
		}
		if one.Copies, err = n.keyCopies(ctx, s, *one); err != nil {
			return cas, "", err
		}
		why = "a voter had no copy of the key"
	}
	return cas, why, nil
}

// entrust gives a future voter a copy of the CA keys, so that it can still sign if all other voters are lost.
// It runs on the leader and is idempotent.
func (n *Node) entrust(ctx context.Context, id string) error {
	for {
		s, err := n.readCAState()
		if err != nil || s.cas.Number == 0 {
			return err
		}
		for i, m := range s.servers {
			s.servers[i].Voter = m.Voter || m.ID == id
		}
		cas, why, err := n.sharedCAs(ctx, s)
		if err != nil || why == "" {
			return err
		}
		if err := n.putCAs(ctx, cas); !errors.Is(err, fsm.ErrConflict) {
			return err
		}
	}
}

// keyCopies returns a copy of a CA's key for each voter. A leader that was elected before it got its own copy
// asks a member that has one.
func (n *Node) keyCopies(ctx context.Context, s caState, of model.Authority) (all []model.KeyCopy, err error) {
	key, err := n.openCAKey(of)
	if err == nil {
		return s.seal(of, key)
	}
	for _, m := range s.servers {
		if m.ID == n.Self.ID || copyOf(of, m.ID, s.keys[m.ID]) == nil {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, pki.HandshakeLimit)
		err = n.calls.Call(limited, m.ID, pathCopies, copiesRequest{CA: of.Cert}, &all)
		cancel()
		if err == nil {
			return all, nil
		}
	}
	return nil, fmt.Errorf("share the API CA's key: %w", err)
}

// copiesRequest asks for the encrypted copies of the private key of a CA (PEM). The copies need no more
// protection than the records do.
type copiesRequest struct {
	CA []byte `json:"ca"`
}

func (n *Node) answerCopies(_ context.Context, _ string, r copiesRequest) (any, error) {
	s, err := n.readCAState()
	if err != nil {
		return nil, err
	}
	of := s.cas.Current
	if !bytes.Equal(of.Cert, r.CA) {
		of = s.cas.Newest()
	}
	if !bytes.Equal(of.Cert, r.CA) {
		return nil, model.Problemf(model.Unavailable, "share the API CA's key: the CA is not in this member's records")
	}
	key, err := n.openCAKey(of)
	if err != nil {
		return nil, err
	}
	return s.seal(of, key)
}

// putCAs commits cas. It fails with a conflict if the CAs have changed since they were read.
func (n *Node) putCAs(ctx context.Context, cas model.Authorities) error {
	cas.Number++
	answer, err := n.Propose(ctx, fsm.New(fsm.OpAuthorityPut, fsm.AuthorityPut{Authorities: cas}))
	if err = errors.Join(err, answer.Err()); err != nil {
		return fmt.Errorf("change the API CAs: %w", err)
	}
	return nil
}
