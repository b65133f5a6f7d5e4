package readiness

import (
	"context"
	"encoding/json"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/migrate/program"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/trial"
)

// Cluster is what a Checker asks of the member's place in the cluster.
type Cluster interface {
	peer.Caller
	Voters() []string
	// Propose commits a command and returns when it is applied here.
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
	// Handle answers the calls of other members.
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
}

// Comparer compares the members' records.
type Comparer interface {
	Mark(ctx context.Context) (index uint64, err error)
	Digests(ctx context.Context, members []model.Member, index uint64) (map[string]string, error)
	Findings(members map[string]model.Member, digests map[string]string) []model.Finding
}

// Config is what a Checker is made of.
type Config struct {
	Self       model.Member
	Cluster    Cluster
	Records    ledger.Log
	Comparer   Comparer
	TrialLimit func() time.Duration // for a trial run

	// What this member says of itself: what stands in the way on its machine, what becomes of
	// a trial run, and how much a migration has to do.
	Machine       func(context.Context, Question) ([]model.Finding, error)
	Prerequisites func(context.Context) []string // of a swap that do not hold
	Try           func(context.Context, *model.Upgrade) trial.Result
	Estimate      func(context.Context, *model.Upgrade, model.Migration) (program.Estimate, error)

	// Services finds what the hosts say against the upgrade of services in a picture.
	Services func(context.Context, ledger.Picture, model.Options) []model.Finding
	// Restarting, if set, returns a finding while a rolling restart of the members runs.
	Restarting func() ([]model.Finding, error)
}

// Checker finds out whether the cluster is ready for an upgrade, and answers for this member.
type Checker struct{ Config }

// New makes a Checker, and registers what it answers to other members.
func New(config Config) *Checker {
	c := &Checker{config}
	c.Cluster.Handle(pathMachine, c.answerMachine)
	c.Cluster.Handle(PathReady, c.answerReady)
	c.Cluster.Handle(pathEstimate, c.answerEstimate)
	c.Cluster.Handle(pathCheck, c.answerCheck)
	return c
}
