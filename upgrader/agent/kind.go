package agent

import (
	"context"
	"maps"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Kind is the part of a kind of run that acts on a host. Embed BaseKind for all methods but TakeTurn.
type Kind interface {
	// Findings returns the obstacles and warnings for starting a run with the options o.
	Findings(ctx context.Context, p ledger.Picture, up *model.Upgrade, o model.Options) []model.Finding
	// HostFindings returns those of one host that answers, in a run with the trait TakesHost. now is a survey of its neighbours.
	HostFindings(ctx context.Context, up *model.Upgrade, m model.Member, now rollout.Observed) []model.Finding
	// Try makes this host's checks for an operator, without recording the result.
	Try(ctx context.Context, up *model.Upgrade) preflight.TrialResult
	// Survey returns the health of the hosts, by which the tables choose the next one.
	Survey(ctx context.Context, t *Task) drive.Survey
	// Work returns the work of an effect outside a turn, or nil if the kind has no such effect.
	Work(effect rollout.Effect) Work
	// TakeTurn opens the Outage of this host's turn, and executes a Turn with the kind's Job.
	TakeTurn(ctx context.Context, t *Task) error
}

// BaseKind has the defaults of a Kind whose turns take a whole host.
type BaseKind struct{}

// Findings finds nothing.
func (BaseKind) Findings(context.Context, ledger.Picture, *model.Upgrade, model.Options) []model.Finding {
	return nil
}

// HostFindings finds nothing.
func (BaseKind) HostFindings(context.Context, *model.Upgrade, model.Member, rollout.Observed) []model.Finding {
	return nil
}

// Try passes.
func (BaseKind) Try(context.Context, *model.Upgrade) preflight.TrialResult {
	return preflight.TrialResult{}
}

// Survey asks every member, and probes every instance. In a dispatched run, each host probes its neighbours itself.
func (BaseKind) Survey(ctx context.Context, t *Task) drive.Survey {
	if kind.Dispatched(t.Upgrade) {
		return t.ping(ctx)
	}
	now := t.Monitor.SurveyAll(ctx, t.Members)
	return drive.Survey{Healthy: now.Answered, Reasons: now.Reasons, Instances: now.Instances}
}

// Work passes the checks before the first turn, and the verification after the last.
func (BaseKind) Work(effect rollout.Effect) Work {
	return map[rollout.Effect]Work{
		rollout.Check: func(_ context.Context, t *Task) error {
			t.SetChecked(nil, nil)
			return nil
		},
		rollout.Verify: func(ctx context.Context, t *Task) error {
			t.SetVerified()
			return t.AwaitUnprepared(ctx)
		},
	}[effect]
}

type unregistered struct{ BaseKind }

func (unregistered) Findings(_ context.Context, p ledger.Picture, up *model.Upgrade, _ model.Options) []model.Finding {
	return []model.Finding{preflight.Hard(preflight.Version, "this build has no agent for runs of the kind "+kind.Of(up).ID, "")}
}

func (unregistered) Work(rollout.Effect) Work              { return nil }
func (unregistered) TakeTurn(context.Context, *Task) error { return drive.ErrNoEffect }

// ping answers rollout.Ping. It asks only the members that can hold up a host which is due, and counts the others as
// answering. A host with a lease is not asked either, since it counts as out in any case.
func (t *Task) ping(ctx context.Context) drive.Survey {
	p := t.Picture
	var due []string
	for _, row := range t.Upgrade.Members {
		if spec.DueForTurn(t.Upgrade, row) {
			due = append(due, row.ID)
		}
	}
	rule := p.Estate().Rule(lease.Lease{Run: t.Upgrade}, lease.Seen{})
	asked := rule.Neighbours(due...)
	for _, id := range t.Node.Cluster.Voters() {
		asked[id] = true
	}
	maps.DeleteFunc(asked, func(id string, _ bool) bool { return rule.Leased(id) })
	var s drive.Survey
	s.Healthy, s.Reasons = t.Monitor.AskMembers(ctx, p.Only(asked).Members)
	for id := range p.Members {
		if !asked[id] {
			s.Healthy[id] = true
		}
	}
	return s
}
