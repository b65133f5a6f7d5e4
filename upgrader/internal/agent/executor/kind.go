package executor

import (
	"context"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/trial"
)

// Kind is the part of a kind of run that acts on a host. Embed BaseKind for all methods but TakeTurn.
type Kind interface {
	// Findings returns the obstacles and warnings for starting the run in p with the options o.
	Findings(ctx context.Context, p ledger.Picture, o model.Options) []model.Finding
	// Try makes this host's checks for an operator, without recording the result.
	Try(ctx context.Context, up *model.Upgrade) trial.Result
	// Survey returns the health of the hosts, by which the tables choose the next one.
	Survey(ctx context.Context, t *Task) drive.Survey
	// Work returns the work of an effect outside a turn, or nil if the kind has no such effect.
	Work(effect rollout.Effect) Work
	// TakeTurn opens the Outage of this host's turn, and executes a Turn with the kind's Job.
	TakeTurn(ctx context.Context, t *Task) error
	// Dispatched reports whether rollout.Dispatch grants the turns of a run.
	Dispatched(up *model.Upgrade) bool
	// Baking reports whether such a run watches its first hosts now.
	Baking(up *model.Upgrade) bool
}

// BaseKind has the defaults of a Kind whose turns take a whole host.
type BaseKind struct{}

// Findings finds nothing.
func (BaseKind) Findings(context.Context, ledger.Picture, model.Options) []model.Finding { return nil }

// Try passes.
func (BaseKind) Try(context.Context, *model.Upgrade) trial.Result { return trial.Result{} }

// Survey asks every member, and probes every instance.
func (BaseKind) Survey(ctx context.Context, t *Task) drive.Survey {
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

// Dispatched is false.
func (BaseKind) Dispatched(*model.Upgrade) bool { return false }

// Baking is false.
func (BaseKind) Baking(*model.Upgrade) bool { return false }

type unregistered struct{ BaseKind }

func (unregistered) Findings(_ context.Context, p ledger.Picture, _ model.Options) []model.Finding {
	return []model.Finding{preflight.Hard(preflight.Version, "this build has no agent for runs of the kind "+kind.Of(p.Upgrade).ID, "")}
}

func (unregistered) Work(rollout.Effect) Work              { return nil }
func (unregistered) TakeTurn(context.Context, *Task) error { return drive.ErrNoEffect }
