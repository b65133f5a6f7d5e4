package cluster

import (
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
func (c *Committer) admit(ctx context.Context, from string, data []byte) ([]byte, error) {
	if skipsAdmission() {
		return data, nil
	}
	record, err := consensus.Record(c.Store)
	if err != nil && !errors.Is(err, fsm.ErrNotFound) {
		return nil, err
	}
	if err = c.Store.Gate(data, record); errors.Is(err, fsm.ErrGate) {
		return nil, err
	}
	if err != nil {
		return nil, c.refusePoison(from, err)
	}
	if data, err = c.authorize(ctx, from, data); err != nil {
		return nil, err
	}
	if err = c.Store.Try(data); errors.Is(err, store.ErrUnfit) {
		err = c.refusePoison(from, err)
	}
	return data, err
}

// refusePoison logs and returns the error for a proposed entry that would stop the members if it were
// committed.
func (c *Committer) refusePoison(from string, why error) error {
	name := c.nameOf(from)
	c.warn(name, "would stop every member", why)
	return model.Problemf(model.Refused, "refuse the command that member %s proposed: it would stop every member: %v: nothing has changed; check which version %s runs, and who controls it", name, why, name)
}

// warn logs a refused proposal, with a rate limit.
func (c *Committer) warn(name, command string, why error) {
	if times, due := c.refused.Due(name + " " + command); due {
		c.Log.Warn("refused a member's proposal", "proposed-by", name, "command", command, "times", times, "reason", why)
	}
}

// authorize refuses commands that the member may not propose. The proposer may have applied more entries than
// the leader, so a refusal is rechecked after the leader has applied all commits.
func (c *Committer) authorize(ctx context.Context, from string, data []byte) ([]byte, error) {
	entry, err := c.authorized(from, data)
	var refused *authz.RefusedError
	if !errors.As(err, &refused) {
		return entry, err
	}
	if err := c.Raft.AwaitIndex(ctx, consensus.Word{Index: c.Raft.CommitIndex()}); err != nil {
		return nil, err
	}
	if entry, err = c.authorized(from, data); !errors.As(err, &refused) {
		return entry, err
	}
	name := c.nameOf(from)
	c.warn(name, string(refused.Command), refused)
	return nil, model.Problemf(model.Refused, "refuse the command that member %s proposed: %v", name, refused)
}

func (c *Committer) authorized(from string, data []byte) (entry []byte, err error) {
	by := authz.Proposer{ID: from, Leads: from == c.Self}
	err = c.Store.View(func(v *fsm.View) error {
		if !by.Leads { // the leader's own commands already name the member that received the request
			if m, err := v.Member(from); err == nil {
				by.Name = m.Name
			}
		}
		entry, err = c.rules.Admit(by, data, c.Now(), v)
		return err
	})
	return entry, err
}

// nameOf returns a member's name, or its ID if it has no record.
func (c *Committer) nameOf(id string) string {
	if m, err := fsm.Find(c.Store, (*fsm.View).Member, id); err == nil {
		return m.Name
	}
	return id
}
