package cluster

import (
	"context"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// The code in membership*.go adds, removes and readdresses members, and transfers leadership. A joiner
// receives a certificate for its token, and has no vote until it has caught up.
//
// Any member accepts a request, and the leader makes one change at a time. While an upgrade is
// running, no member can join and only dead members can be removed (S21).

// Paths of the membership calls.
const (
	pathTransfer = "/transfer"
	pathJoin     = "/join"
	pathAdd      = "/add"
	pathRemove   = "/remove"
	pathRole     = "/role"
	pathDemote   = "/demote"
)

// changeLimit bounds a change of membership or leadership.
const changeLimit = 30 * time.Second

// lockChanges waits until no other membership change is running on this member.
func (n *Node) lockChanges(ctx context.Context) (release func(), err error) {
	select {
	case n.changing <- struct{}{}:
		return func() { <-n.changing }, nil
	case <-ctx.Done():
		return nil, model.Problemf(model.Unavailable, "another change of membership is in progress on the leader: try again")
	}
}

// resolve finds a member by id or name, in the records or in raft's configuration.
func (n *Node) resolve(member string) (id string, err error) {
	if _, there := n.raft.Server(member); there {
		return member, nil
	}
	if member == n.Self.Name { // this member's own record may not have arrived yet
		return n.Self.ID, nil
	}
	err = n.Store.View(func(v *fsm.View) error {
		members, err := v.Members()
		for _, m := range members {
			if m.ID == member || m.Name == member {
				id = m.ID
				return nil
			}
		}
		return err
	})
	if err == nil && id == "" {
		err = model.Problemf(model.NotFound, "there is no member %q: `theseus system ha peers` lists them", member).About("peers", member)
	}
	return id, err
}
