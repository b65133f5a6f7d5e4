package patching

import (
	"context"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/internal/hosts/baseline"
)

// awaitMover gives a restarted keepalived, or its like, the time to take an address that another host has. keepalived starts at the
// undrain, and listens for three advertisements first. Only the first hosts of a patch wait, since they try it for the others.
func (t *turn) awaitMover(ctx context.Context, b baseline.Baseline) error {
	triesPatch := b.First && t.order.Patch && !t.order.Undo
	if !triesPatch || b.Before.Sharing == nil || len(b.Before.Movers()) == 0 {
		return nil
	}
	now, err := t.System.Condition(ctx)
	if err != nil {
		return step.FinalIfRefused(err)
	}
	restarted := now.RestartedMovers(b.Before)
	if len(restarted) == 0 {
		return nil
	}
	t.Announce(t.Self.Name + " watches whether " + restarted[0] + " takes an address that another host has")
	defer t.SetWaiting("")
	return sleep.OrErr(ctx, baseline.GracePolls*t.Poll)
}
