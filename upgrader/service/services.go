// Package service upgrades, rolls back and restarts the services of this host, and answers operators' questions about
// the services of the cluster. Its work in a turn is the switch to another tree; package agent does the rest.
package service

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Agent is the agent.Kind of the upgrades and restarts of services. Its only state is in the journals.
type Agent struct {
	agent.BaseKind
	*local.Config
	monitor  *agent.Monitor
	repaired func(ctx context.Context, service string) error
}

// New returns an Agent that answers other members. After a turn, a service stays drained while repaired returns an error.
func New(c *local.Config, mon *agent.Monitor, repaired func(ctx context.Context, service string) error) *Agent {
	a := &Agent{Config: c, monitor: mon, repaired: repaired}
	node.Handle(c.Cluster, pathPresent, a.answerPresent)
	node.Handle(c.Cluster, pathNeeds, a.answerNeeds)
	node.Handle(c.Cluster, pathBackups, a.answerBackups)
	return a
}

// Work implements agent.Kind.
func (a *Agent) Work(effect rollout.Effect) agent.Work {
	return map[rollout.Effect]agent.Work{
		rollout.Check:   a.check,
		rollout.AskData: a.askData,
		rollout.BackUp:  a.backUp,
		rollout.Verify:  a.verify,
		rollout.Recheck: a.awaitVerdict,
		rollout.Confirm: a.awaitVerdict,
	}[effect]
}

// Survey probes the instances of the service whose pass it is.
func (a *Agent) Survey(ctx context.Context, t *agent.Task) drive.Survey {
	reverts := t.Upgrade.Phase == model.PhaseReverting || t.Upgrade.Phase == model.PhaseFailed
	return a.monitor.Survey(ctx, a.monitor.Concerned(t.Picture, t.Upgrade), t.Upgrade.Pass).ForRevert(reverts).Survey
}

// TakeTurn implements agent.Kind.
func (a *Agent) TakeTurn(ctx context.Context, t *agent.Task) error { return a.newTurn(t).take(ctx) }
