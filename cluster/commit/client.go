package commit

import (
	"log/slog"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/health"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/cluster/round"
	"github.com/theseusd/theseus/cluster/route"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/authz"
)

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
	Health *health.Health
	Router *route.Router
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

	reads   *round.Rounds[position] // batches this member's reads
	leading *round.Rounds[position] // on the leader, batches the reads of all members
}

// NewCommitter returns a Committer and registers its call handlers.
func NewCommitter(conf CommitConfig) *Committer {
	c := &Committer{CommitConfig: conf, rules: authz.NewTable()}
	c.reads, c.leading = round.RoundsOf(c.catchUp), round.RoundsOf(c.readHere)
	c.Calls.Handle(pathPropose, c.answerPropose)
	c.Calls.Handle(pathPacked, c.answerPacked)
	c.Calls.Handle(pathAwait, c.answerAwait)
	c.Calls.Handle(pathReadIndex, c.answerReadIndex)
	return c
}
