// Package agent wires the parts that act on a member's host: the monitor, the executor, and an executor.Kind for each
// kind of run other than theseusd's own upgrade. Its tests take those parts through whole runs.
package agent

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/kind/servicerestart"
	"github.com/theseusd/theseus/internal/kind/serviceupgrade"
	"github.com/theseusd/theseus/upgrader/internal/agent/executor"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
	"github.com/theseusd/theseus/upgrader/internal/hosts"
	"github.com/theseusd/theseus/upgrader/internal/hosts/baseline"
	"github.com/theseusd/theseus/upgrader/internal/hosts/inventory"
	"github.com/theseusd/theseus/upgrader/internal/hosts/maintenance"
	"github.com/theseusd/theseus/upgrader/internal/hosts/patching"
	"github.com/theseusd/theseus/upgrader/internal/services"
	"github.com/theseusd/theseus/upgrader/jobs"
)

// Agent holds the parts. Each has its own state.
type Agent struct {
	Monitor     *monitor.Monitor
	Executor    *executor.Executor
	Services    *services.Agent
	Patching    *patching.Agent
	Inventory   *inventory.Inventory
	Maintenance *maintenance.Maintenance
	Baselines   *baseline.Keeper
}

// New returns an Agent, and registers its handlers for calls from other members. Call Run and WatchHost too.
func New(c *local.Config) *Agent {
	c.Poll = cmp.Or(c.Poll, time.Second)
	baselines := baseline.NewBaselineKeeper(c)
	a := &Agent{Monitor: monitor.New(c), Baselines: baselines}
	a.Services = services.New(c, a.Monitor, baselines.CheckRepaired)
	a.Inventory = inventory.NewInventory(c, a.Monitor, baselines)
	a.Patching = patching.New(c, a.Monitor, baselines, a.Inventory)
	a.Executor = executor.NewExecutor(c, a.Monitor, map[string]executor.Kind{
		serviceupgrade.ServiceUpgrade.ID: a.Services,
		servicerestart.ServiceRestart.ID: a.Services,
		hostrun.Kind.ID:                  a.Patching,
	})
	a.Maintenance = maintenance.NewMaintenance(a.Executor, baselines, a.Inventory)
	return a
}

// Hosts returns the parts that the requests about hosts need.
func (a *Agent) Hosts() hosts.Agents {
	return struct {
		*inventory.Inventory
		*patching.Agent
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
		return jobs.Poll(ctx, patching.RepairPolls*e.Poll, e.Log, "check whether this host is healthy again", a.Patching.ReportRepair)
	})
	tasks.Go(func() error { return a.Inventory.WatchStatus(ctx) })
	return tasks.Wait()
}
