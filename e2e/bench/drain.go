package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// drainLoads are the loads during a drain: one keep-alive writer per member at the given pace.
var drainLoads = []struct {
	label string
	pace  time.Duration // 0: there is no client
}{
	{"with no client", 0},
	{"with an idle keep-alive connection", time.Hour},
	{"with a client that writes once a second", time.Second},
	{"with a client that writes 5 times a second", 200 * time.Millisecond},
	{"with a client that writes 50 times a second", 20 * time.Millisecond},
}

// drain measures how long a member serves after it starts draining.
func drain(ctx context.Context, b *bench) error {
	t := table{title: "drain time of a member until it restarts, median of three members"}
	requests, failed := 0, 0
	for _, drainLoad := range drainLoads {
		err := b.with(ctx, members, func(c *lab.Cluster) error {
			took, tallies, err := measureDrains(ctx, c, b.archive, drainLoad.pace)
			if err != nil {
				return err
			}
			requests, failed = requests+tallies.Requests(), failed+tallies.Failed()
			t.aim(drainLoad.label, "%.0f ms", median(took, millis), 40)
			return nil
		})
		if err != nil {
			return fmt.Errorf("%s: %w", drainLoad.label, err)
		}
	}
	t.aim(fmt.Sprintf("writes that failed, of %d", requests), "%.0f", float64(failed), 0)
	t.print(b)
	return nil
}

// measureDrains upgrades a cluster with a client on each member, and returns each member's drain time.
func measureDrains(ctx context.Context, c *lab.Cluster, archive string, pace time.Duration) (took []time.Duration, all lab.Tallies, err error) {
	followers, err := c.Followers(ctx)
	if err != nil {
		return nil, nil, err
	}
	if err := c.Staged(ctx, followers[0], archive); err != nil {
		return nil, nil, err
	}
	ws := &writers{stop: func() {}}
	if pace > 0 {
		if ws, err = startWriters(ctx, c, pace); err != nil {
			return nil, nil, err
		}
	}
	end, err := roll(ctx, c, followers[0])
	all = ws.Stop()
	if err != nil {
		return nil, nil, err
	}
	began, err := timesOf(end.Transcript, ": draining")
	left, err2 := timesOf(end.Transcript, ": restarting (")
	if err := errors.Join(err, err2); err != nil {
		return nil, nil, err
	}
	if len(began) != len(left) {
		return nil, nil, fmt.Errorf("%d members drained and %d left: %q", len(began), len(left), end.Transcript)
	}
	for i := range left {
		took = append(took, left[i].Sub(began[i]))
	}
	return took, all, nil
}
