package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// tellAddress updates this member's address in the configuration if it has changed. Until then the others
// cannot reach this member. tellAddress retries until it succeeds or ctx is done.
func (n *Node) tellAddress(ctx context.Context) {
	logged := ""
	for ctx.Err() == nil {
		s, there := n.raft.Server(n.Self.ID)
		if !there || s.Address == n.Self.Raft {
			return
		}
		err := n.askToMove(ctx)
		if err == nil {
			n.Log.Info("the address of this member has changed, and the cluster has recorded it", "from", s.Address, "to", n.Self.Raft)
			return
		}
		if text := err.Error(); text != logged && ctx.Err() == nil && !n.Removed() {
			n.Log.Error("the address of this member has changed, and the other members still use the previous one; trying again. "+
				"If the address should not have changed, set --advertise to the previous host", "from", s.Address, "to", n.Self.Raft, "error", err)
			logged = text
		}
		sleep.For(ctx, joinPause)
	}
}

// moveLimit is the timeout for the request to one member, including the time that member needs to find the
// leader.
const moveLimit = 30 * time.Second

// askToMove sends the new address to the leader, through any member.
func (n *Node) askToMove(ctx context.Context) error {
	if n.raft.Leading() {
		return n.move(ctx, n.Self)
	}
	self := n.Self
	if record, err := n.recordOf(self.ID); err == nil && record.Observer {
		self.Observer = true // the settings tell the role only at the first start, and the leader would add a vote
	}
	err := errors.New("no member to ask")
	for _, s := range n.raft.Servers() {
		if s.ID == n.Self.ID {
			continue
		}
		ask, cancel := context.WithTimeout(ctx, moveLimit)
		err = n.calls.Call(ask, s.ID, pathJoin, self, nil)
		cancel()
		if err == nil {
			return nil
		}
	}
	return err
}

// move changes a member's address. It runs on the leader. The member set stays the same, so this is allowed
// during an upgrade.
func (n *Node) move(ctx context.Context, m model.Member) error {
	s, there := n.raft.Server(m.ID)
	if !there || s.Address == m.Raft {
		return nil
	}
	if err := n.Store.View(func(v *fsm.View) error { return checkUnique(v, m, "") }); err != nil {
		return err
	}
	s.Address = m.Raft
	return n.raft.Add(ctx, fmt.Sprintf("change the address of %s to %s", m.Name, m.Raft), s)
}
