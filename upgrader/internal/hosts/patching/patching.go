// Package patching carries out patches, reboots and their undo on this host, plans them, and watches their bake.
// Its work in a turn is the installation and the reboot; package executor does the rest.
package patching

import (
	"context"
	"encoding/json"
	"maps"
	"sync"

	"github.com/theseusd/theseus/internal/estate/lease"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/internal/agent/executor"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
	"github.com/theseusd/theseus/upgrader/internal/hosts/baseline"
	"github.com/theseusd/theseus/upgrader/internal/hosts/inventory"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/trial"
)

// Agent is the executor.Kind of patches and reboots.
type Agent struct {
	executor.BaseKind
	*local.Config
	monitor   *monitor.Monitor
	baselines *baseline.Keeper
	inventory *inventory.Watcher

	mu    sync.Mutex        // guards noted
	noted map[string]string // by run, the last line that noteOnce wrote
}

// New returns an Agent that answers other members. Call ReportContact too.
func New(c *local.Config, mon *monitor.Monitor, baselines *baseline.Keeper, packages *inventory.Watcher) *Agent {
	a := &Agent{Config: c, monitor: mon, baselines: baselines, inventory: packages, noted: map[string]string{}}
	local.Handle(c.Cluster, pathHostCheck, a.hostFindings)
	local.Handle(c.Cluster, pathHostPlan, func(ctx context.Context, order model.HostRun) (hostPlan, error) { return a.plan(ctx, "", order) })
	c.Cluster.Handle(pathRanks, func(ctx context.Context, _ json.RawMessage) (any, error) { return a.ranks(ctx) })
	return a
}

// Try points to the dry run.
func (*Agent) Try(_ context.Context, up *model.Upgrade) trial.Result {
	return trial.Result{Note: "no trial run: `theseus host " + up.Archive.Hosts.Noun() + " --dry-run` shows the plan"}
}

// Work implements executor.Kind.
func (a *Agent) Work(effect rollout.Effect) executor.Work {
	return map[rollout.Effect]executor.Work{
		rollout.Check:      a.checkHost,
		rollout.Verify:     a.verifyHost,
		rollout.WatchFirst: a.watchFirst,
	}[effect]
}

// TakeTurn implements executor.Kind.
func (a *Agent) TakeTurn(ctx context.Context, t *executor.Task) error {
	up := t.Upgrade
	return t.WithOutage(ctx, a.TurnKey(up), up.Options, func(o *executor.Outage) error {
		return a.newTurn(o, *up.Archive.Hosts).Execute(ctx)
	})
}

// Dispatched implements executor.Kind.
func (*Agent) Dispatched(up *model.Upgrade) bool { return hostrun.Dispatched(up) }

// Baking implements executor.Kind.
func (*Agent) Baking(up *model.Upgrade) bool { return hostrun.Baking(up) }

// Survey implements executor.Kind.
func (a *Agent) Survey(ctx context.Context, t *executor.Task) drive.Survey {
	if hostrun.Dispatched(t.Upgrade) {
		return a.ping(ctx, t.Picture)
	}
	return a.BaseKind.Survey(ctx, t)
}

// ping answers rollout.Ping. It asks only the members that can hold up a host which is due, and counts the others as
// answering. A host with a lease is not asked either, since it counts as out in any case.
func (a *Agent) ping(ctx context.Context, p ledger.Picture) drive.Survey {
	var due []string
	for _, row := range p.Upgrade.Members {
		if hostrun.Due(p.Upgrade, row) {
			due = append(due, row.ID)
		}
	}
	rule := p.Estate().Rule(lease.Lease{Run: p.Upgrade}, lease.Seen{})
	asked := rule.Neighbours(due...)
	for _, id := range a.Raft.Voters() {
		asked[id] = true
	}
	maps.DeleteFunc(asked, func(id string, _ bool) bool { return rule.Leased(id) })
	var s drive.Survey
	s.Healthy, s.Reasons = a.monitor.AskMembers(ctx, p.Only(asked).Members)
	for id := range p.Members {
		if !asked[id] {
			s.Healthy[id] = true
		}
	}
	return s
}
