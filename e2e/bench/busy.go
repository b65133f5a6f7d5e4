package main

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
)

const busyClients = 600

// busy upgrades a cluster under hundreds of clients that write at full speed.
func busy(ctx context.Context, b *bench) error {
	return b.with(ctx, members, func(c *lab.Cluster) error {
		through := c.Members[1]
		if err := c.Staged(ctx, through, b.archive); err != nil {
			return err
		}
		ws, err := spreadWriters(ctx, c, busyClients, 0)
		if err != nil {
			return err
		}
		sleep.For(ctx, baselineTime)
		began := time.Now()
		_, err = roll(ctx, c, through)
		took, tallies := time.Since(began), ws.Stop()
		if err != nil {
			return err
		}
		t := table{title: fmt.Sprintf("rolling upgrade under %d clients at full speed", busyClients)}
		t.add("total duration", "%.1f s", took.Seconds())
		t.add("longest wait of a write", "%.0f ms", millis(slowest(tallies)))
		t.failures(tallies)
		t.print(b)
		return nil
	})
}

// slowest returns the longest response time.
func slowest(tallies lab.Tallies) (longest time.Duration) {
	for _, t := range tallies {
		longest = max(longest, t.Slowest)
	}
	return longest
}

// failures adds to the table the number of failed writes, and the reasons for the first few.
func (t *table) failures(tallies lab.Tallies) {
	t.aim(fmt.Sprintf("writes that failed, of %d", tallies.Requests()), "%.0f", float64(tallies.Failed()), 0)
	all := tallies.Failures()
	for _, f := range all[:min(len(all), 5)] {
		t.add("", "%s", f)
	}
}
