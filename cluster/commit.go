package cluster

import (
	"log/slog"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/authz"
)

// The code in commit*.go performs writes and consistent reads from any member. A command is committed
// through the leader on behalf of its author, and applied locally before the call returns. A
// consistent read waits for all earlier commits.
//
// Every command carries a request ID, so a retry is never applied twice. The leader refuses
// commands that the cluster version does not allow. A read is answered only after a majority of
// voters has confirmed that it knows no later term.

// Paths of the calls for writes and consistent reads.
const (
	pathPropose   = "/propose"
	pathPacked    = "/propose-packed" // a chunk; see package chunkwire
	pathAwait     = "/await"
	pathReadIndex = "/read-index"
)

// CommitConfig holds a Committer's dependencies.
type CommitConfig struct {
	Raft   *consensus.Raft
	Calls  *port.Calls
	Health *Health
	Router *Router
	Store  *store.Store
	Self   string           // the id of this member
	Now    func() time.Time // the time that the members agree on
	Log    *slog.Logger
}

// Committer performs a member's writes and consistent reads. On the leader it also serves the other members'
// Clients.
type Committer struct {
	CommitConfig
	rules   authz.Table
	refused port.Tally

	reads   *Rounds[position] // batches this member's reads
	leading *Rounds[position] // on the leader, batches the reads of all members
}

// NewCommitter returns a Committer and registers its call handlers.
func NewCommitter(conf CommitConfig) *Committer {
	c := &Committer{CommitConfig: conf, rules: authz.NewTable()}
	c.reads, c.leading = RoundsOf(c.catchUp), RoundsOf(c.readHere)
	c.Calls.Handle(pathPropose, c.answerPropose)
	c.Calls.Handle(pathPacked, c.answerPacked)
	c.Calls.Handle(pathAwait, c.answerAwait)
	c.Calls.Handle(pathReadIndex, c.answerReadIndex)
	return c
}
