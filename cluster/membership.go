package cluster

import (
	"context"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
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

// MembershipConfig holds the dependencies of Members.
type MembershipConfig struct {
	Raft    *consensus.Raft
	Calls   *port.Calls
	Health  *Health
	Router  *Router
	Commits *Committer
	Store   *store.Store
	Self    model.Member
	// MayJoin, if set, is an extra check of a joiner's version. Joiners older than the cluster are refused
	// regardless.
	MayJoin func(cluster, joiner string) error
	// Entrust gives a joiner the secrets that voters hold, before the joiner becomes a voter.
	Entrust func(ctx context.Context, id string) error
	Log     *slog.Logger
}

// Members changes the cluster's membership and leadership. On the leader it also serves the other members'
// requests.
type Members struct {
	MembershipConfig
	changing chan struct{} // semaphore, held while the leader adds or removes a member
}

// NewMembers returns a Members and registers its call handlers.
func NewMembers(c MembershipConfig) *Members {
	ms := &Members{MembershipConfig: c, changing: make(chan struct{}, 1)}
	c.Calls.Handle(pathTransfer, ms.answerTransfer)
	add, addLimited := applicationHandlers(ms.answerAdd)
	c.Calls.Handle(pathAdd, add)
	c.Calls.Handle(pathAdd+withMaxVoters, addLimited)
	c.Calls.Handle(pathRemove, ms.answerRemove)
	c.Calls.Handle(pathReplace, ms.answerReplace)
	c.Calls.Handle(pathRole, ms.answerRole)
	join, joinLimited := applicationHandlers(ms.answerJoin)
	c.Calls.HandleNewcomers(pathJoin, join)
	c.Calls.HandleNewcomers(pathJoin+withMaxVoters, joinLimited)
	c.Calls.HandleNewcomers(pathDemote, ms.answerDemote)
	c.Calls.HandleNewcomers(pathLeader, ms.answerLeader)
	return ms
}

// lockChanges waits until no other membership change is running on this member.
func (ms *Members) lockChanges(ctx context.Context) (release func(), err error) {
	select {
	case ms.changing <- struct{}{}:
		return func() { <-ms.changing }, nil
	case <-ctx.Done():
		return nil, model.Problemf(model.Unavailable, "another change of membership is in progress on the leader: try again")
	}
}

// resolve finds a member by id or name, in the records or in raft's configuration.
func (ms *Members) resolve(member string) (id string, err error) {
	if _, there := ms.Raft.Server(member); there {
		return member, nil
	}
	if member == ms.Self.Name { // this member's own record may not have arrived yet
		return ms.Self.ID, nil
	}
	err = ms.Store.View(func(v *fsm.View) error {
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
