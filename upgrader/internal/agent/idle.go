package agent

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

// idle reports whether an instance may go without probes. The caller holds a.mu.
func (a *Agent) idle(in *instance) bool {
	return in.state.Healthy && !in.watching && !in.expired() && time.Since(in.noticed) >= alertPolls*a.Poll
}

// skipsPoll reports whether the services need not be listed now, because all are idle and their files are unchanged.
func (a *Agent) skipsPoll() bool {
	if a.Stamp == nil {
		return false
	}
	before := a.stamp
	a.stamp = a.Stamp()
	a.mu.Lock()
	defer a.mu.Unlock()
	skips := len(a.instances) > 0 && time.Since(a.polled) < idlePolls/2*a.Poll
	for _, in := range a.instances {
		if a.stamp != before {
			in.noticed = time.Now()
		}
		if a.idle(in) && in.untidy == "" && time.Since(in.probed) < idlePolls*a.Poll {
			in.expires = a.nextExpiry(in.listed)
		} else {
			skips = false
		}
	}
	return skips
}

// notice keeps an instance from being idle for a while.
func (a *Agent) notice(service string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if in := a.instances[service]; in != nil {
		in.noticed = time.Now()
	}
}

// refreshIdle probes the idle instances, for a list. It leaves a slow one to the next poll.
func (a *Agent) refreshIdle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, restPolls*a.Poll)
	defer cancel()
	var probing sync.WaitGroup
	defer probing.Wait()
	a.mu.Lock()
	defer a.mu.Unlock()
	for name, in := range a.instances {
		if a.idle(in) {
			probing.Go(func() { _, _ = a.observe(ctx, name) }) // observe stores its result in the instance
		}
		in.noticed = time.Now()
	}
}
