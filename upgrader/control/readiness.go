package control

import (
	"context"
	"encoding/json"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/migrate"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// The code in readiness*.go decides whether a cluster is ready for an upgrade. It has every member check
// its host, run the trial run and estimate the migrations, then evaluates the results together with
// the records. The check, start, plan and stage operations share it. It changes nothing.

// ReadinessCluster is the Checker's interface to the cluster.
type ReadinessCluster interface {
	peer.Caller
	Voters() []string
	// Propose commits a command and returns once it is applied locally.
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
	// Handle registers the handler for a Call path.
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
}

// ReadinessComparer compares the members' records.
type ReadinessComparer interface {
	Mark(ctx context.Context) (index uint64, err error)
	Digests(ctx context.Context, members []model.Member, index uint64) (map[string]string, error)
	Findings(members map[string]model.Member, digests map[string]string) []model.Finding
}

// ReadinessConfig holds a Checker's dependencies.
type ReadinessConfig struct {
	Self       model.Member
	Cluster    ReadinessCluster
	Records    ledger.Log
	Comparer   ReadinessComparer
	TrialLimit func() time.Duration // the timeout of a trial run

	// This member's own checks: preflight on its host, the trial run, and migration estimates.
	Machine       func(context.Context, PreflightQuestion) ([]model.Finding, error)
	Prerequisites func(context.Context) []string // returns the unmet prerequisites of a swap
	Try           func(context.Context, *model.Upgrade) preflight.TrialResult
	Estimate      func(context.Context, *model.Upgrade, model.Migration) (migrate.Estimate, error)

	// Services returns the hosts' findings for a run of services or hosts.
	Services func(context.Context, ledger.Picture, model.Options) []model.Finding
	// Restarting, if set, returns a finding while a rolling restart of the members runs.
	Restarting func() ([]model.Finding, error)
}

// Checker decides whether the cluster is ready for an upgrade, and runs this member's checks when another
// member asks.
type Checker struct{ ReadinessConfig }

// NewChecker returns a Checker and registers its handlers for calls from other members.
func NewChecker(config ReadinessConfig) *Checker {
	c := &Checker{config}
	c.Cluster.Handle(pathMachine, c.answerMachine)
	c.Cluster.Handle(PathReady, c.answerReady)
	c.Cluster.Handle(pathEstimate, c.answerEstimate)
	c.Cluster.Handle(pathCheck, c.answerCheck)
	return c
}
