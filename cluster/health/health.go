package health

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/internal/replication"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
)

// Config is what a Health is made of.
type Config struct {
	Raft  *consensus.Raft
	Calls *port.Calls
	Store *store.Store
	Self  model.Member
	Dir   string // the data directory
	Log   *slog.Logger

	WasRemoved bool // this member was told in an earlier life that it is none any more
}

// Health is one member's picture of who is well, itself included.
type Health struct {
	Config
	began    time.Time // of this process image
	notices  notices   // of members that are unable
	silence  silence
	terms    terms
	unled    atomic.Pointer[unled]
	removed  atomic.Bool // this member was told that it is none any more
	stranger atomic.Bool // a leader has refused it as one
}

// New registers the calls by which members look after each other.
func New(c Config) *Health {
	h := &Health{Config: c, began: time.Now()}
	h.removed.Store(c.WasRemoved)
	c.Calls.Handle(PathPing, func(context.Context, string, []byte) (any, error) { return h.Pong(), nil })
	c.Calls.Handle(PathRemoved, h.answerRemoved)
	c.Calls.Handle(pathUnable, h.answerUnable)
	c.Calls.Handle(pathSkipped, h.answerSkipped)
	c.Calls.Handle(pathLost, h.answerLost)
	c.Calls.Handle(replication.Path, h.answerLagging)
	c.Calls.WhenTurnedAway(h.TurnedAway)
	return h
}

// Run watches until ctx is over.
func (h *Health) Run(ctx context.Context) {
	var running sync.WaitGroup
	running.Go(func() { h.watchSelf(ctx) })
	running.Go(func() { h.watchLeader(ctx) })
	running.Go(func() { h.watchSilence(ctx) })
	running.Go(func() { h.watchLeadership(ctx) })
	running.Wait()
}
