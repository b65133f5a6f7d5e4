package main

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// scale measures how costs grow with the number of members. Upgrade time may grow linearly, so the time per
// member should be constant. Every turn costs each member some CPU. Here they share one machine, so CPU time
// is more meaningful than elapsed time.
func scale(ctx context.Context, b *bench) error {
	if err := scaleRollout(ctx, b); err != nil {
		return err
	}
	return scaleIdle(ctx, b)
}

// scaleRollout runs the same rolling upgrade at several cluster sizes, in alternating rounds.
func scaleRollout(ctx context.Context, b *bench) error {
	sizes := []int{1, 3, 5, 7}
	runs := make([][]rolloutResult, len(sizes))
	for range rollRounds {
		for i, size := range sizes {
			r, err := b.rollOnce(ctx, size, func(context.Context, *lab.Cluster) {})
			if err != nil {
				return fmt.Errorf("%d members: %w", size, err)
			}
			runs[i] = append(runs[i], r)
		}
	}
	t := table{title: fmt.Sprintf("rolling upgrade by the number of members, probation 0, the same write load for all sizes, medians of %d", rollRounds)}
	each, turn := make([]float64, len(sizes)), make([]float64, len(sizes)) // ms per member; CPU per member and turn
	requests, failed := 0, 0
	for i, size := range sizes {
		of := func(f func(rolloutResult) time.Duration) float64 {
			return median(runs[i], func(r rolloutResult) float64 { return millis(f(r)) })
		}
		whole := of(func(r rolloutResult) time.Duration { return r.whole })
		each[i] = whole / float64(size)
		t.add(fmt.Sprintf("%d: first claim to last member done", size), "%.0f ms, %.0f for each member", whole, each[i])
		turn[i] = of(func(r rolloutResult) time.Duration { return r.cpu }) / float64(size*size)
		t.add("  CPU per member, per upgraded member", "%.0f ms", turn[i])
		t.add("  longest write stall, the cluster and the worst member", "%.0f and %.0f ms",
			of(func(r rolloutResult) time.Duration { return r.stall }), of(func(r rolloutResult) time.Duration { return r.own }))
		for _, r := range runs[i] {
			requests, failed = requests+r.requests, failed+r.failed
		}
	}
	t.aim("time per member, ratio of 7 members to 3", "%.2f", each[3]/each[1], 1)
	t.aim("  CPU per member, per upgraded member, ratio of 7 to 3", "%.2f", turn[3]/turn[1], 1)
	t.aim(fmt.Sprintf("writes that failed, of %d", requests), "%.0f", float64(failed), 0)
	t.print(b)
	return nil
}

// scaleIdle measures an idle leader at several cluster sizes.
func scaleIdle(ctx context.Context, b *bench) error {
	sizes := []int{3, 5, 7}
	t := table{title: fmt.Sprintf("CPU of an idle leader over %s, in %% of a core", idleTime)}
	leaders := make([]float64, len(sizes))
	for i, size := range sizes {
		s, err := b.idleOnce(ctx, size)
		if err != nil {
			return fmt.Errorf("%d members: %w", size, err)
		}
		leaders[i] = s.leader
		t.add(fmt.Sprintf("of %d members", size), "%.2f %%", s.leader)
	}
	t.aim("per additional member", "%.2f %%", (leaders[2]-leaders[0])/4, 0.05)
	t.print(b)
	return nil
}
