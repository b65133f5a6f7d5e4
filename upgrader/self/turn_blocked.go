package self

import (
	"context"
	"errors"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// blocked records the given error as the reason why this member's turn is blocked, and returns that
// error.
func (h *Turn) blocked(ctx context.Context, up *model.Upgrade, why error) error {
	return errors.Join(why, h.explain(ctx, up, ledger.Brief(why)))
}

// unblocked clears the recorded obstacle.
func (h *Turn) unblocked(ctx context.Context, up *model.Upgrade) error {
	return h.explain(ctx, up, "")
}

// explain sets the obstacle of the current wait, unless it is unchanged. The record holds one, so in a wave it is the first turn's.
func (h *Turn) explain(ctx context.Context, up *model.Upgrade, why string) error {
	if len(up.MoreTurns) > 0 && up.Turn.Member != h.Self.ID {
		return nil
	}
	key := rollout.WaitKey(up, true)
	w := model.Wait{For: key, Why: why, Passed: h.clock.Passed(up.Wait, key, time.Now())}
	if up.Wait.For == key && up.Wait.Why == why || up.Wait.For != key && why == "" {
		return nil
	}
	return ledger.IgnoreConflict(h.Propose(ctx, fsm.OpUpgradeWait, fsm.UpgradeWait{ID: up.ID, Wait: w}))
}
