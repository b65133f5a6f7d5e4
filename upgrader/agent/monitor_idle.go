package agent

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
)

// A probe starts several processes, and is most of what Theseus costs an idle host. So a healthy instance is probed
// rarely while it does not change and nobody asks about it. The times are in units of Config.Poll.
const (
	alertPolls = 10 // from the last change or question until the instance is idle
	idlePolls  = 30 // between two probes of an idle instance
)

// idle reports whether an instance may go without probes. The caller holds mon.mu.
func (mon *Monitor) idle(in *instance) bool {
	return in.state.Healthy && !in.watching && !in.expired() && time.Since(in.noticed) >= alertPolls*mon.Poll
}

// closeWatchPolls is the first part of a bake, in units of Config.Poll. Probes and client checks write to the services' logs, so
// after it they run a tenth as often.
const closeWatchPolls = 3600

// WatchesClosely reports whether a bake is in its first part. since is when this process first saw it, because the bake's own clock
// stands while it waits for an approval or a window.
func (mon *Monitor) WatchesClosely(b *model.Bake, since time.Time) bool {
	return max(b.Passed, time.Since(since)) < closeWatchPolls*mon.Poll
}

// bakesClosely reports whether this host is in the first part of a bake, in which the leader watches its reports. Only poll calls it.
func (mon *Monitor) bakesClosely(runs []*model.Upgrade) (closely bool) {
	bakes := map[string]time.Time{}
	for _, up := range runs {
		if up.Bake != nil && up.Phase == model.PhaseRolling && slices.Contains(up.Options.First, mon.Self.ID) {
			since := cmp.Or(mon.bakes[up.RunID()], time.Now())
			bakes[up.RunID()] = since
			closely = closely || mon.WatchesClosely(up.Bake, since)
		}
	}
	mon.bakes = bakes
	return closely
}

// skipsPoll reports whether the services need not be listed now, because all are idle and their files are unchanged.
func (mon *Monitor) skipsPoll() bool {
	if mon.Stamp == nil {
		return false
	}
	before := mon.stamp
	mon.stamp = mon.Stamp()
	mon.mu.Lock()
	defer mon.mu.Unlock()
	skips := len(mon.instances) > 0 && time.Since(mon.polled) < idlePolls/2*mon.Poll && mon.stamp == before
	for name, in := range mon.instances {
		if mon.stamp != before && stampOf(name, mon.stamp) != stampOf(name, before) {
			in.noticed = time.Now()
		}
		if mon.idle(in) && in.untidy == "" && time.Since(in.probed) < idlePolls*mon.Poll {
			in.expires = mon.nextExpiry(in.listed)
		} else {
			skips = false
		}
	}
	return skips
}

// stampOf returns the lines of a stamp that are about one service.
func stampOf(service, stamp string) (own string) {
	for line := range strings.Lines(stamp) {
		if strings.HasPrefix(line, service+" ") || strings.HasPrefix(line, service+".") {
			own += line
		}
	}
	return own
}

// isQueued reports whether a run waits for its checks or its next turn while another run has one. Each turn probes the instances itself, and
// with many runs the probes of those in line would leave no time for the turns.
func isQueued(up *model.Upgrade, runs []*model.Upgrade) bool {
	hasTurn := func(other *model.Upgrade) bool { return other.Turn != nil }
	needsHosts := up.Phase == model.PhaseChecking || up.Phase == model.PhaseRolling
	return needsHosts && up.Turn == nil && !up.Outage.Active() && slices.ContainsFunc(runs, hasTurn)
}

// notice keeps an instance from being idle for a while.
func (mon *Monitor) notice(service string) {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	if in := mon.instances[service]; in != nil {
		in.noticed = time.Now()
	}
}

// RefreshIdle probes the idle instances, for a list. It leaves a slow one to the next poll.
func (mon *Monitor) RefreshIdle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, RestPolls*mon.Poll)
	defer cancel()
	var probing sync.WaitGroup
	defer probing.Wait()
	mon.mu.Lock()
	defer mon.mu.Unlock()
	for name, in := range mon.instances {
		if mon.idle(in) {
			probing.Go(func() { _, _ = mon.Observe(ctx, name) }) // observe stores its result in the instance
		}
		in.noticed = time.Now()
	}
}
