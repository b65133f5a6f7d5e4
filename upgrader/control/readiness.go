package control

import (
	"context"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/migrate"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// The code in readiness*.go decides whether a cluster is ready for an upgrade. It has every member check
// its host, run the trial run and estimate the migrations, then evaluates the results together with
// the records. The check, start, plan and stage operations share it. It changes nothing.

// Jobs has the checks that only the three jobs know. Package upgrader implements it, so that this package imports none of them.
type Jobs interface {
	// Machine runs the preflight checks for an upgrade of Theseus on this host.
	Machine(context.Context, PreflightQuestion) ([]model.Finding, error)
	// Try does the trial run on this member, and TrialLimit returns its timeout.
	Try(context.Context, *model.Upgrade) preflight.TrialResult
	TrialLimit() time.Duration
	// Findings returns the findings of all hosts for a run of services or hosts.
	Findings(context.Context, ledger.Picture, *model.Upgrade, model.Options) []model.Finding
}

// Checker decides whether the cluster is ready for an upgrade, and runs this member's checks when another
// member asks.
type Checker struct {
	*node.Node
	Comparer *drive.Comparer
	Migrator *migrate.Runner
	Jobs     Jobs
}

// Listen registers the handlers for calls from other members.
func (c *Checker) Listen() {
	c.Cluster.Handle(pathMachine, c.answerMachine)
	c.Cluster.Handle(pathEstimate, c.answerEstimate)
	c.Cluster.Handle(pathCheck, c.answerCheck)
}
