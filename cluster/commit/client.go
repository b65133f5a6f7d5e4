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

// The calls by which members commit and read.
const (
	pathPropose   = "/propose"
	pathPacked    = "/propose-packed" // a chunk; see package chunkwire
	pathAwait     = "/await"
	pathReadIndex = "/read-index"
)

// Config is what a Client is made of.
type Config struct {
	Raft   *consensus.Raft
	Calls  *port.Calls
	Health *health.Health
	Router *route.Router
	Store  *store.Store
	Self   string           // the id of this member
	Now    func() time.Time // as the members agree
	Log    *slog.Logger
}

// Client is how one member writes and reads, and answers as leader those of others.
type Client struct {
	Config
	rules   authz.Table
	refused port.Tally

	reads   *round.Rounds[position] // of this member
	leading *round.Rounds[position] // of all members, while this one leads
}

// New registers the calls that the Clients of other members make.
func New(conf Config) *Client {
	c := &Client{Config: conf, rules: authz.NewTable()}
	c.reads, c.leading = round.Of(c.catchUp), round.Of(c.readHere)
	c.Calls.Handle(pathPropose, c.answerPropose)
	c.Calls.Handle(pathPacked, c.answerPacked)
	c.Calls.Handle(pathAwait, c.answerAwait)
	c.Calls.Handle(pathReadIndex, c.answerReadIndex)
	return c
}
