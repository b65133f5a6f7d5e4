package receipt

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/peer"
)

// reportEvery is the interval between reports in a small cluster.
const reportEvery = 2 * time.Second

// reportLoop sends reports until ctx is done.
func (p *Prober) reportLoop(ctx context.Context) {
	for last := (time.Time{}); ; {
		next, changed := p.next(last)
		if next <= 0 {
			err := p.Report(ctx)
			if err != nil && ctx.Err() == nil {
				p.Log.Debug("could not record probe results; retrying", "error", err)
			}
			last, next = time.Now(), reportEvery
			if err == nil {
				next = p.nextDelay()
			}
		}
		if !wait(ctx, next, changed) {
			return
		}
	}
}

// next returns the time until the next report under the current plan. A plan change within a turn does not
// make the report earlier; only the start of a run and the end of probing do.
func (p *Prober) next(last time.Time) (in time.Duration, changed <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	unreported := !p.plan.sameRun(p.reported)
	if unreported && p.plan.ownTurn { // this member has just restarted, so serve its waiting clients first
		return time.Until(p.planSince.Add(baseInterval)), p.changed
	}
	if p.plan.every == 0 || unreported {
		return time.Until(p.planSince.Add(p.plan.first)), p.changed
	}
	return time.Until(last.Add(p.plan.report)), p.changed
}

// nextDelay returns the delay after a successful report; 0 means until the plan changes. After probing stops,
// the delay stays short while results are outstanding.
func (p *Prober) nextDelay() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.plan.every > 0 {
		return p.plan.report
	}
	for _, t := range p.targets {
		if t.connect.probing || t.readWrite.probing || t.seen != (model.Probes{}) {
			return baseInterval
		}
	}
	return 0
}

// Report records the probe results since the last report, and this member's running binary.
func (p *Prober) Report(ctx context.Context) error {
	p.reporting.Lock()
	defer p.reporting.Unlock()
	on, seen := p.take()
	if on.upgrade == "" {
		return nil
	}
	err := p.Propose(ctx, fsm.OpUpgradeProbed, fsm.UpgradeProbed{ID: on.upgrade, Run: on.run, Member: p.Self.ID, Seen: seen,
		Runs: model.Executable{Version: p.Self.Version, Image: p.Self.Image, Capabilities: p.Capabilities()}})
	if err == nil || errors.Is(err, fsm.ErrConflict) { // a conflict means that another run has begun
		return nil
	}
	p.putBack(on, seen)
	return err
}

// take removes and returns the unreported results. It returns the zero plan if there is nothing to report.
func (p *Prober) take() (on plan, seen map[string]model.Probes) {
	p.mu.Lock()
	defer p.mu.Unlock()
	seen = map[string]model.Probes{}
	for id, t := range p.targets {
		if t.seen != (model.Probes{}) {
			seen[id], t.seen = t.seen, model.Probes{}
		}
	}
	if len(seen) == 0 && (p.plan.every == 0 || p.plan.sameRun(p.reported)) {
		return plan{}, nil
	}
	p.reported = p.plan
	return p.plan, seen
}

// putBack restores the results of a failed report.
func (p *Prober) putBack(on plan, seen map[string]model.Probes) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !on.sameRun(p.plan) {
		return
	}
	p.reported = plan{}
	for id, one := range seen {
		p.targets[id].seen.Add(one)
	}
}

// handleReportNow reports immediately, for a member that is about to compute the totals.
func (p *Prober) handleReportNow(ctx context.Context, _ json.RawMessage) (any, error) {
	return struct{}{}, p.Report(ctx)
}

// CollectImpact asks all members to report their results now. Members that do not respond are skipped.
func CollectImpact(ctx context.Context, c peer.Caller, members map[string]model.Member) {
	peer.Everyone(ctx, members, func(ctx context.Context, m model.Member) []string {
		if err := c.Call(ctx, m.ID, pathProbed, struct{}{}, nil); err != nil {
			return []string{m.Name}
		}
		return nil
	})
}
