package cluster

import (
	"cmp"
	"context"
	"errors"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/authz"
	"github.com/theseusd/theseus/store/fsm"
)

// admit validates a proposed entry and returns the form to append. It refuses an entry that the proposer is
// not authorized for, or that a member could not decode or apply. Such an entry would stay in the log and
// stop every member at every start.
//
// The leader checks its own proposals too, because their contents come from clients.
func (n *Node) admit(ctx context.Context, from string, data []byte) ([]byte, error) {
	if skipsAdmission() {
		return data, nil
	}
	record, err := consensus.Record(n.Store)
	if err != nil && !errors.Is(err, fsm.ErrNotFound) {
		return nil, err
	}
	if err = n.Store.Gate(data, record); errors.Is(err, fsm.ErrGate) {
		return nil, err
	}
	if err != nil {
		return nil, n.refusePoison(from, err)
	}
	if data, err = n.authorize(ctx, from, data); err != nil {
		return nil, err
	}
	if err = n.Store.Try(data); errors.Is(err, store.ErrUnfit) {
		err = n.refusePoison(from, err)
	}
	return data, err
}

// refusePoison logs and returns the error for a proposed entry that would stop the members if it were
// committed.
func (n *Node) refusePoison(from string, why error) error {
	name := n.nameOf(from)
	n.warnRefused(name, "would stop every member", why)
	return model.Problemf(model.Refused, "refuse the command that member %s proposed: it would stop every member: %v: nothing has changed; check which version %s runs, and who controls it", name, why, name)
}

// warnRefused logs a refused proposal, with a rate limit.
func (n *Node) warnRefused(name, command string, why error) {
	if times, due := n.refused.Due(name + " " + command); due {
		n.Log.Warn("refused a member's proposal", "proposed-by", name, "command", command, "times", times, "reason", why)
	}
}

// authorize refuses commands that the member may not propose. The proposer may have applied more entries than
// the leader, so a refusal is rechecked after the leader has applied all commits.
func (n *Node) authorize(ctx context.Context, from string, data []byte) ([]byte, error) {
	entry, err := n.authorized(from, data)
	var refused *authz.RefusedError
	if !errors.As(err, &refused) {
		return entry, err
	}
	if err := n.raft.AwaitIndex(ctx, consensus.Word{Index: n.raft.CommitIndex()}); err != nil {
		return nil, err
	}
	if entry, err = n.authorized(from, data); !errors.As(err, &refused) {
		return entry, err
	}
	name := n.nameOf(from)
	n.warnRefused(name, string(refused.Command), refused)
	return nil, model.Problemf(model.Refused, "refuse the command that member %s proposed: %v", name, refused)
}

func (n *Node) authorized(from string, data []byte) (entry []byte, err error) {
	by := authz.Proposer{ID: from, Leads: from == n.Self.ID}
	err = n.Store.View(func(v *fsm.View) error {
		if !by.Leads { // the leader's own commands already name the member that received the request
			if m, err := v.Member(from); err == nil {
				by.Name = m.Name
			}
		}
		entry, err = n.rules.Admit(by, data, n.Keys.Clock.Now(), v)
		return err
	})
	return entry, err
}

// nameOf returns a member's name, or its ID if it has no record.
func (n *Node) nameOf(id string) string {
	m, err := n.recordOf(id)
	if err != nil {
		return id
	}
	return cmp.Or(m.Name, id)
}
