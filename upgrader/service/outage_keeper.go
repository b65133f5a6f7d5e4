package service

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
)

// Keeper does this host's part in the outages of services. It needs only their records, so a host that returns late
// still starts its instance, even after the run has ended.
type Keeper struct {
	executor *agent.Executor
	host     host.Outages
	tasks    map[string]*agent.Task // by package; used by the main loop only
	strays   map[string]*agent.Task // by service; likewise
}

// NewKeeper returns a Keeper that answers other members. The main loop calls Follow.
func NewKeeper(e *agent.Executor, h host.Outages) *Keeper {
	k := &Keeper{executor: e, host: h, tasks: map[string]*agent.Task{}, strays: map[string]*agent.Task{}}
	node.Handle(e.Cluster, pathData, answerData(e.Config, h))
	node.Handle(e.Cluster, pathUnmigrated, k.answerUnmigrated)
	return k
}

// Follow starts the work that the outages give to this host, and reports its results. It must come after the member's
// report, so that the leader never sees a started instance with its former image.
func (k *Keeper) Follow(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	k.holdStrays(ctx, p)
	due := map[string]model.Outage{}
	for _, o := range p.Outages() {
		if slices.Contains(o.Awaited(), k.executor.Self.ID) {
			due[o.Package] = o
		}
	}
	for name, t := range k.tasks {
		if t.Stage != fmt.Sprint(due[name].Step) && t.Discard() {
			delete(k.tasks, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(due)) {
		o, t := due[name], k.tasks[name]
		if t == nil {
			k.tasks[name] = k.executor.StartTask(ctx, p, nil, "", fmt.Sprint(o.Step), func(ctx context.Context, t *agent.Task) error {
				return k.newWork(t, o).perform(ctx)
			})
			continue
		}
		if t.Running() || t.Outcome.Op == "" || !k.executor.Reported(p) {
			continue
		}
		return true, crash.Point("outage-report", func() error {
			return ledger.IgnoreConflict(k.executor.Propose(ctx, t.Outcome.Op, t.Outcome.Body))
		})
	}
	return false, nil
}
