package drive

import (
	"context"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// recordElapsed records the start of a wait, and then its elapsed time at every 5% of the limit.
func (d *Driver) recordElapsed(ctx context.Context, p ledger.Picture, up *model.Upgrade) (bool, error) {
	if !d.Cluster.Leading() {
		return false, nil
	}
	if part := rollout.IdledPart(&d.stall, up, p.JobOf(up), d.Now()); part != nil {
		return true, ledger.IgnoreConflict(d.Propose(ctx, fsm.OpUpgradeElapsed, *part))
	}
	if !rollout.UnderWay(up) || d.stall.Key != "" && up.Turn == nil {
		return false, nil
	}
	key := d.waitKey(p, up)
	passed := d.clock.Passed(up.Wait, key, d.Now())
	if up.Wait.For == key && !d.clock.Due(passed, rollout.Limit(up)) {
		return false, nil
	}
	d.clock.Told = passed
	return true, d.elapsed(ctx, up, key, passed)
}

// explainLine records which run is ahead in the line, if a run has waited a while for that alone. The records show every
// other cause.
func (d *Driver) explainLine(ctx context.Context, p ledger.Picture, up *model.Upgrade) (wrote bool, err error) {
	waits := d.wait == rollout.Yielding && up.Wait.For == rollout.Yielding && rollout.UnderWay(up)
	if !waits || len(d.claims) == 0 || d.clock.Passed(up.Wait, rollout.Yielding, d.Now()) < idle {
		return false, nil
	}
	s := d.recorded(p)
	if p.Yields(up, s, d.Now()) != "" {
		return false, nil
	}
	s.Estate.Claims = d.claims
	return d.record(ctx, p, up, model.Wait{Why: rollout.Yields(up, s)})
}

// elapsed records a wait's elapsed time, and preserves the recorded reason for the wait.
func (d *Driver) elapsed(ctx context.Context, up *model.Upgrade, key string, passed time.Duration) error {
	if w := up.Wait; w.For == key && w.Why != "" {
		return d.Propose(ctx, fsm.OpUpgradeWait, fsm.UpgradeWait{ID: up.ID, Wait: model.Wait{For: key, Passed: passed, Why: w.Why, Unanswered: w.Unanswered}})
	}
	return d.Propose(ctx, fsm.OpUpgradeElapsed, fsm.UpgradeElapsed{ID: up.ID, For: key, Passed: passed})
}

// explain records cause as the reason for the wait, so that every member can report it.
func (d *Driver) explain(ctx context.Context, p ledger.Picture, up *model.Upgrade, cause error) error {
	if cause == nil || !d.Cluster.Leading() || !rollout.UnderWay(up) || kind.Dispatched(up) && up.Turn != nil {
		return nil
	}
	_, err := d.record(ctx, p, up, model.Wait{Why: ledger.Brief(cause)})
	return err
}

// record copies the reason for waiting from next to the current wait, or clears it. It reports whether the
// reason changed.
func (d *Driver) record(ctx context.Context, p ledger.Picture, up *model.Upgrade, next model.Wait) (changed bool, err error) {
	next.For = d.waitKey(p, up)
	if w := up.Wait; w.For == next.For && w.Why == next.Why || w.For != next.For && next.Why == "" {
		return false, nil
	}
	next.Passed = d.clock.Passed(up.Wait, next.For, d.Now())
	return true, ledger.IgnoreConflict(d.Propose(ctx, fsm.OpUpgradeWait, fsm.UpgradeWait{ID: up.ID, Wait: next}))
}
