package impact

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// reportEvery is how often what was seen goes on record in a small cluster.
const reportEvery = 2 * time.Second

// keepReporting reports for as long as ctx lasts.
func (p *Prober) keepReporting(ctx context.Context) {
	for last := (time.Time{}); ; {
		next, changed := p.next(last)
		if next <= 0 {
			err := p.Report(ctx)
			if err != nil && ctx.Err() == nil {
				p.Log.Debug("put on record what was seen of other members; trying again", "error", err)
			}
			last, next = time.Now(), reportEvery
			if err == nil {
				next = p.rest()
			}
		}
		if !wait(ctx, next, changed) {
			return
		}
	}
}

// next is how long the next report has time after the last one, if the plan does not change. A turn changes
// it several times, and what was seen can wait: not so what this member runs, nor the end.
func (p *Prober) next(last time.Time) (in time.Duration, changed <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	untold := !p.plan.sameRun(p.told)
	if untold && p.plan.ownTurn { // it has just restarted: its waiting clients go first
		return time.Until(p.heeded.Add(often)), p.changed
	}
	if p.plan.every == 0 || untold {
		return 0, p.changed
	}
	return time.Until(last.Add(p.plan.report)), p.changed
}

// rest is how long the next report has time after one that was made; 0: until there is another plan. When
// nobody is to be probed any more, the last answers are still to come, or came while the report was made.
func (p *Prober) rest() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.plan.every > 0 {
		return p.plan.report
	}
	for _, t := range p.targets {
		if t.serves.probing || t.does.probing || t.seen != (model.Probes{}) {
			return often
		}
	}
	return 0
}

// Report puts on record what this member has seen since the last report, and what it runs.
func (p *Prober) Report(ctx context.Context) error {
	p.reporting.Lock()
	defer p.reporting.Unlock()
	on, seen := p.take()
	if on.upgrade == "" {
		return nil
	}
	err := ledger.Ledger{Proposer: p.Cluster}.Propose(ctx, fsm.OpUpgradeProbed, fsm.UpgradeProbed{ID: on.upgrade, Run: on.run, Member: p.Self.ID, Seen: seen,
		Runs: model.Executable{Version: p.Self.Version, Image: p.Self.Image, Capabilities: p.Capabilities()}})
	if err == nil || errors.Is(err, fsm.ErrConflict) { // or another run has begun
		return nil
	}
	p.putBack(on, seen)
	return err
}

// take returns what is to be reported, which the next report has no more; no upgrade: nothing is.
func (p *Prober) take() (on plan, seen map[string]model.Probes) {
	p.mu.Lock()
	defer p.mu.Unlock()
	seen = map[string]model.Probes{}
	for id, t := range p.targets {
		if t.seen != (model.Probes{}) {
			seen[id], t.seen = t.seen, model.Probes{}
		}
	}
	if len(seen) == 0 && (p.plan.every == 0 || p.plan.sameRun(p.told)) {
		return plan{}, nil
	}
	p.told = p.plan
	return p.plan, seen
}

// putBack is for a report that could not be made.
func (p *Prober) putBack(on plan, seen map[string]model.Probes) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !on.sameRun(p.plan) {
		return
	}
	p.told = plan{}
	for id, one := range seen {
		p.targets[id].seen.Add(one)
	}
}

// answerProbed reports at once, for a member that is about to add everything up.
func (p *Prober) answerProbed(ctx context.Context, _ json.RawMessage) (any, error) {
	return struct{}{}, p.Report(ctx)
}

// Collect has members report at once what they have seen. Who does not answer cannot.
func Collect(ctx context.Context, c peer.Caller, members map[string]model.Member) {
	peer.Everyone(ctx, members, func(ctx context.Context, m model.Member) []string {
		if err := c.Call(ctx, m.ID, pathProbed, struct{}{}, nil); err != nil {
			return []string{m.Name}
		}
		return nil
	})
}
