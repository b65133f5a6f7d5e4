package commit

import (
	"context"
	"errors"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/authz"
	"github.com/theseusd/theseus/store/fsm"
)

// admit returns an entry as it may go into the log. It refuses one that some member could not
// read or apply: it would be in the log for good, and every member would stop there, at each
// start again. And it refuses what the member that proposes it may not propose.
//
// The leader tries what it proposes itself, too. Its own commands are of the version that
// tries them, but what is in them comes from clients.
func (c *Client) admit(ctx context.Context, from string, data []byte) ([]byte, error) {
	if careless() {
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
		return nil, c.poisonous(from, err)
	}
	if data, err = c.authorize(ctx, from, data); err != nil {
		return nil, err
	}
	if err = c.Store.Try(data); errors.Is(err, store.ErrUnfit) {
		err = c.poisonous(from, err)
	}
	return data, err
}

// poisonous refuses what would stop the members.
func (c *Client) poisonous(from string, why error) error {
	name := c.nameOf(from)
	c.warn(name, "at which every member would stop", why)
	return model.Problemf(model.Refused, "refuse what member %s proposed: every member would stop at it: %v: nothing has changed; check which version %s runs, and whom it belongs to", name, why, name)
}

// warn logs what is refused to a member.
func (c *Client) warn(name, command string, why error) {
	if times, due := c.refused.Due(name + " " + command); due {
		c.Log.Warn("refused a member's proposal", "proposed-by", name, "command", command, "times", times, "reason", why)
	}
}

// authorize refuses what a member may not propose. A member may have applied more than the leader
// by now, so a refusal counts only once all is applied here that is committed.
func (c *Client) authorize(ctx context.Context, from string, data []byte) ([]byte, error) {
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
	return nil, model.Problemf(model.Refused, "refuse what member %s proposed: %v", name, refused)
}

func (c *Client) authorized(from string, data []byte) (entry []byte, err error) {
	by := authz.Proposer{ID: from, Leads: from == c.Self}
	err = c.Store.View(func(v *fsm.View) error {
		if !by.Leads { // this member has said itself through whom something was done
			if m, err := v.Member(from); err == nil {
				by.Name = m.Name
			}
		}
		entry, err = c.rules.Admit(by, data, c.Now(), v)
		return err
	})
	return entry, err
}

// nameOf is a member as people know it.
func (c *Client) nameOf(id string) string {
	name := id
	_ = c.Store.View(func(v *fsm.View) error {
		m, err := v.Member(id)
		if err == nil {
			name = m.Name
		}
		return nil
	})
	return name
}
