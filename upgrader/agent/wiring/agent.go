// Package wiring wires the parts that act on a member's host: the monitor, the executor, and an agent.Kind for each
// kind of run other than theseusd's own upgrade. Its tests take those parts through whole runs.
package wiring

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/jobs"
	patchjob "github.com/theseusd/theseus/upgrader/patch"
	"github.com/theseusd/theseus/upgrader/patch/turn"
	servicejob "github.com/theseusd/theseus/upgrader/service"
)

// Agent holds the parts. Each has its own state.
type Agent struct {
	Monitor     *agent.Monitor
	Executor    *agent.Executor
	Services    *servicejob.Agent
	Patching    *turn.Agent
	Inventory   *turn.Inventory
	Maintenance *turn.Maintenance
	Baselines   *turn.Keeper
}

// New returns an Agent, and registers its handlers for calls from other members. Call Run and WatchHost too.
func New(c *local.Config) *Agent {
	c.Poll = cmp.Or(c.Poll, time.Second)
	baselines := turn.NewBaselineKeeper(c)
	a := &Agent{Monitor: agent.New(c), Baselines: baselines}
	a.Services = servicejob.New(c, a.Monitor, baselines.CheckRepaired)
	a.Inventory = turn.NewInventory(c, a.Monitor, baselines)
	a.Patching = turn.New(c, a.Monitor, baselines, a.Inventory)
	a.Executor = agent.NewExecutor(c, a.Monitor, map[string]agent.Kind{
		kind.ServiceUpgrade.ID: a.Services,
		kind.ServiceRestart.ID: a.Services,
		patch.Kind.ID:          a.Patching,
	})
	a.Maintenance = turn.NewMaintenance(a.Executor, baselines, a.Inventory)
	return a
}

// Hosts returns the parts that the requests about hosts need.
func (a *Agent) Hosts() patchjob.Agents {
	return struct {
		*turn.Inventory
		*turn.Agent
	}{a.Inventory, a.Patching}
}

// Run probes the services of this host, and finishes their interrupted work, until ctx ends. It needs no quorum.
func (a *Agent) Run(ctx context.Context) error { return a.Monitor.Run(ctx, a.Services.Tidy) }

// WatchHost keeps the inventory current, and starts services that were left stopped, until ctx ends.
func (a *Agent) WatchHost(ctx context.Context) error {
	e := a.Executor
	tidy := func(ctx context.Context) error { return e.TidyHost(ctx, a.Patching.SettleTrial) }
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.Go(func() error { return a.Patching.ReportContact(ctx) })
	tasks.Go(func() error { return a.Patching.KeepProofs(ctx) })
	tasks.Go(func() error { return a.Baselines.MarkBoot(ctx) })
	tasks.Go(func() error { return a.Patching.GuardNetwork(ctx, e) })
	tasks.Go(func() error { return a.Inventory.KeepFresh(ctx) })
	tasks.Go(func() error {
		return jobs.Poll(ctx, e.Poll, e.Log, "start the services that were stopped for the work on this host", tidy)
	})
	tasks.Go(func() error {
		return jobs.Poll(ctx, turn.RepairPolls*e.Poll, e.Log, "check whether this host is healthy again", a.Patching.ReportRepair)
	})
	tasks.Go(func() error { return a.Inventory.WatchStatus(ctx) })
	return tasks.Wait()
}
