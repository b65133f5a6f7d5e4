package turn

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Agent is the agent.Kind of patches and reboots.
type Agent struct {
	agent.BaseKind
	*local.Config
	monitor   *agent.Monitor
	baselines *Keeper
	inventory *Inventory
	proofs    *ProofKeeper
	renewed   atomic.Pointer[renewal]
	shownMu   sync.Mutex // held while the file of dry runs changes

	mu         sync.Mutex         // guards the fields below
	cancelTurn context.CancelFunc // of the last task of a turn
	noted      map[string]string  // by run, the last line that noteOnce wrote
}

// New returns an Agent that answers other members. Call ReportContact and KeepProofs too.
func New(c *local.Config, mon *agent.Monitor, baselines *Keeper, packages *Inventory) *Agent {
	a := &Agent{Config: c, monitor: mon, baselines: baselines, inventory: packages, noted: map[string]string{}}
	a.proofs = NewProofKeeper(c, baselines, packages)
	node.Handle(c.Cluster, pathHostCheck, a.ownFindings)
	node.Handle(c.Cluster, pathHostPlan, a.dryRun)
	node.Handle(c.Cluster, pathHostHealth, baselines.Health)
	node.Handle(c.Cluster, pathHostBlame, a.answerBlame)
	node.Handle(c.Cluster, pathHostLinked, a.answerLinked)
	c.Cluster.Handle(pathRanks, func(ctx context.Context, _ json.RawMessage) (any, error) { return a.ranks(ctx) })
	return a
}

// KeepProofs keeps this host's record of its versions until ctx ends.
func (a *Agent) KeepProofs(ctx context.Context) error { return a.proofs.Run(ctx) }

// Try points to the dry run.
func (*Agent) Try(_ context.Context, up *model.Upgrade) preflight.TrialResult {
	return preflight.TrialResult{Note: "no trial run: `theseus host " + up.Archive.Hosts.Noun() + " --dry-run` shows the plan"}
}

// Work implements agent.Kind.
func (a *Agent) Work(effect rollout.Effect) agent.Work {
	return map[rollout.Effect]agent.Work{
		rollout.Check:      a.checkHost,
		rollout.Verify:     a.verifyHost,
		rollout.WatchFirst: a.watchFirst,
	}[effect]
}

// TakeTurn implements agent.Kind.
func (a *Agent) TakeTurn(ctx context.Context, t *agent.Task) error {
	ctx, cancel := a.interruptible(ctx)
	defer cancel()
	up := t.Upgrade
	return t.WithOutage(ctx, a.TurnKey(up), up.Options, func(o *agent.Outage) error {
		return a.newTurn(o, *up.Archive.Hosts).Execute(ctx)
	})
}
