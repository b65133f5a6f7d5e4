package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Enrol records the key of a joiner with a valid token. The joiner then uses that key to ask to be added.
// Enrol is idempotent, and its refusals are Problems.
func (n *Node) Enrol(ctx context.Context, r pki.JoinRequest) (pki.JoinAnswer, error) {
	if err := n.ReadIndex(ctx); err != nil {
		return pki.JoinAnswer{}, err
	}
	csr, err := pki.ReadRequest([]byte(r.CSR))
	if err != nil {
		return pki.JoinAnswer{}, model.Problemf(model.Malformed, "join: read CSR: %w", err)
	}
	replaced, err := n.admissible(r, csr.Key)
	if err == nil && replaced != "" {
		err = n.checkSilent(ctx, replaced)
	}
	if err != nil {
		return pki.JoinAnswer{}, err
	}
	if err := n.noteEnrolment(ctx, r, csr.Key); err != nil {
		return pki.JoinAnswer{}, err
	}
	if replaced != "" { // only now, so that each removal costs a use of the token
		if err := n.replace(ctx, replaced, r.Name); err != nil {
			return pki.JoinAnswer{}, err
		}
	}
	n.Log.Info("enrolled a new member", "name", r.Name, "id", r.ID, "raft", r.Raft)
	return n.enrolAnswer(r.ID, csr)
}

// enrolAnswer returns the joiner's credentials: the members' keys or, if the cluster record still holds the
// CA's key, a certificate from that CA.
func (n *Node) enrolAnswer(id string, csr pki.Request) (a pki.JoinAnswer, err error) {
	err = n.Store.View(func(v *fsm.View) error {
		record, err := v.Cluster()
		if err != nil {
			return err
		}
		cas, err := fsm.Authorities(v)
		if err != nil {
			return err
		}
		a = pki.JoinAnswer{CA: string(record.SigningCA(cas)), ClusterID: record.ID, Peers: []pki.JoinPeer{}, Level: record.Level}
		for _, s := range n.raft.Servers() {
			p := pki.JoinPeer{ID: s.ID, Raft: s.Address}
			if record.CAKey == nil {
				if p.Key, err = fsm.Key(v, s.ID); err != nil {
					return err
				}
			}
			a.Peers = append(a.Peers, p)
		}
		if record.CAKey == nil {
			return nil
		}
		cert, err := pki.IssueMember(record.CACert, record.CAKey, id, csr.Public)
		a.Certificate = string(cert)
		return err
	})
	return a, err
}

// admissible returns the joiner's predecessor, or an error if r may not join with the given key.
func (n *Node) admissible(r pki.JoinRequest, key string) (replaced string, err error) {
	err = n.Store.View(func(v *fsm.View) error {
		if err := checkToken(v, r.Token, time.Now()); err != nil {
			return err
		}
		if err := r.Check(); err != nil {
			return err
		}
		record, err := v.Cluster()
		if err != nil {
			return err
		}
		if replaced, err = predecessor(v, r.Member()); err != nil {
			return err
		}
		return errors.Join(n.notRemoved(r.ID), frozenFor(v, r.Member()), checkUnique(v, r.Member(), replaced),
			checkKey(v, r.Member(), key), n.checkVersion(r.Member(), record))
	})
	return replaced, err
}

// notRemoved refuses the ID of a removed member, even with a valid token.
func (n *Node) notRemoved(id string) error {
	var removed *port.RemovedError
	if errors.As(n.raft.Admit(id), &removed) {
		return model.Problemf(model.Refused, "join: %w", removed)
	}
	return nil
}

// noteEnrolment records an enrolment only once, even if the request is repeated.
func (n *Node) noteEnrolment(ctx context.Context, r pki.JoinRequest, key string) error {
	_, secret, err := pki.SplitJoinToken(r.Token)
	if err != nil {
		return err
	}
	e := model.Enrolment{ID: r.ID, Name: r.Name, Raft: r.Raft, Incarnation: r.Incarnation, Key: key, Token: pki.HashSecret(secret)}
	err = n.Store.View(func(v *fsm.View) error { return fsm.MayEnrol(v, e) })
	if err == nil { // MayEnrol is checked first, so that a refused enrolment adds no log entry
		var a fsm.Answer
		a, err = n.Propose(ctx, fsm.New(fsm.OpMemberEnrol, fsm.MemberEnrol{Enrolment: e}))
		err = errors.Join(err, a.Err())
	}
	switch {
	case errors.Is(err, fsm.ErrExists):
		return nil
	case errors.Is(err, fsm.ErrConflict):
		return model.Problemf(model.Refused, "join: the join token has no uses left, or was revoked: create another with `theseus system ha join-token`; --uses sets how many members it admits")
	}
	return err
}

// checkLevel returns an error unless a joiner can read the cluster's protocol level. It runs before the
// joiner is sent any entries.
func (n *Node) checkLevel(ctx context.Context, m model.Member, c model.Cluster) error {
	n.calls.Introduce(m.ID, m.Raft)
	p, err := n.pingOne(ctx, m.ID)
	if err != nil {
		return model.Problemf(model.Unavailable, "join: ask %s at %s for its protocol level: %w", m.Name, m.Raft, err)
	}
	if p.Level < c.Level {
		return model.Problemf(model.Refused, "join: this build of %s reads up to protocol level %d, and the cluster is at %d: start %s with the theseusd that the members run",
			m.Version, p.Level, c.Level, m.Name)
	}
	return nil
}
