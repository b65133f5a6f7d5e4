package upgrader

import (
	"context"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// This file passes each check of the engine to the job whose run it is.

// jobChecks implements control.Jobs.
type jobChecks struct{ *Upgrader }

func (c jobChecks) Machine(ctx context.Context, q control.PreflightQuestion) ([]model.Finding, error) {
	if err := c.able(); err != nil {
		return nil, err
	}
	return c.Daemon.Machine(ctx, q), nil
}

func (c jobChecks) Try(ctx context.Context, up *model.Upgrade) preflight.TrialResult {
	if kind.Of(up).MovesCluster {
		return c.Daemon.Candidate.Try(ctx, up)
	}
	return c.agent.Executor.KindOf(up).Try(ctx, up)
}

func (c jobChecks) TrialLimit() time.Duration { return c.Daemon.Trials.Limit() }

func (c jobChecks) Findings(ctx context.Context, p ledger.Picture, up *model.Upgrade, o model.Options) []model.Finding {
	return c.agent.Executor.Findings(ctx, p, up, o)
}

// unpack extracts this member's part of a package, and returns the reasons for a failure.
func (u *Upgrader) unpack(ctx context.Context, a model.Archive) []string {
	if !kind.OfArchive(a).MovesCluster {
		return u.agent.Services.Unpack(ctx, a)
	}
	return u.Daemon.Candidate.Unpack(ctx, a)
}
