package cluster

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
)

// The code in health*.go tracks the other members: which ones answer, which report a failure, why there is
// no leader, and whether this member was removed.
//
// Members are queried on demand (Ask, Peers, Confirm). A member that cannot write its log tells the
// others unprompted, and gives up leadership.

// HealthConfig holds a Health's dependencies.
type HealthConfig struct {
	Raft  *consensus.Raft
	Calls *port.Calls
	Store *store.Store
	Self  model.Member
	Dir   string // the data directory
	Log   *slog.Logger

	WasRemoved bool // an earlier process learned of this member's removal
}

// Health is one member's view of the health of all members.
type Health struct {
	HealthConfig
	began      time.Time // when this process started or last re-executed
	notices    notices   // failures reported by other members
	silence    silence
	terms      terms
	pings      singleflight.Group // the pings of search, by member
	leaderless atomic.Pointer[leaderless]
	removed    atomic.Bool // this member was notified of its removal
	stranger   atomic.Bool // a leader has refused this member as a non-member
}

// New returns a Health and registers its call handlers.
func New(c HealthConfig) *Health {
	h := &Health{HealthConfig: c, began: time.Now()}
	h.removed.Store(c.WasRemoved)
	c.Calls.Handle(PathPing, func(context.Context, string, []byte) (any, error) { return h.Pong(), nil })
	c.Calls.Handle(PathRemoved, h.answerRemoved)
	c.Calls.Handle(pathUnable, h.answerUnable)
	c.Calls.Handle(pathSkipped, h.answerSkipped)
	c.Calls.Handle(pathLost, h.answerLost)
	c.Calls.Handle(model.ReplicationPath, h.answerLagging)
	c.Calls.WhenTurnedAway(h.TurnedAway)
	return h
}

// Run monitors this member and the leader until ctx is done.
func (h *Health) Run(ctx context.Context) {
	var running sync.WaitGroup
	running.Go(func() { h.watchSelf(ctx) })
	running.Go(func() { h.watchLeader(ctx) })
	running.Go(func() { h.watchSilence(ctx) })
	running.Go(func() { h.watchLeadership(ctx) })
	running.Wait()
}
