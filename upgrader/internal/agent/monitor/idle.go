package monitor

import (
	"context"
	"sync"
	"time"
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

// skipsPoll reports whether the services need not be listed now, because all are idle and their files are unchanged.
func (mon *Monitor) skipsPoll() bool {
	if mon.Stamp == nil {
		return false
	}
	before := mon.stamp
	mon.stamp = mon.Stamp()
	mon.mu.Lock()
	defer mon.mu.Unlock()
	skips := len(mon.instances) > 0 && time.Since(mon.polled) < idlePolls/2*mon.Poll
	for _, in := range mon.instances {
		if mon.stamp != before {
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
