package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
)

const (
	rollPairs    = 11          // of this build and the last release; a longest wait varies too much for fewer
	baselineTime = time.Second // duration of the baseline without a rollout
)

// rolloutResult holds one rollout's measurements, from its writers and its transcript.
type rolloutResult struct {
	whole       time.Duration // first claim to last member done
	out         []time.Duration
	stall, own  time.Duration // longest write stall of the cluster, and of any one writer
	calm, alone time.Duration // stall and own, measured without a rollout
	requests    int
	failed      int
}

// rollout measures a rolling upgrade without probation while a writer runs on every member. The baseline is
// the same writers without an upgrade. An upgrade is carried out by the old version's code, so the last
// release is measured by upgrading it to itself.
func rollout(ctx context.Context, b *bench) error {
	released, err := b.ofLastRelease(ctx)
	if err != nil {
		return err
	}
	var runs, before []rolloutResult
	for range rollPairs {
		r, err := b.rollOnce(ctx)
		old, errOld := released.rollOnce(ctx)
		if err := errors.Join(err, errOld); err != nil {
			return err
		}
		runs, before = append(runs, r), append(before, old)
	}
	whole := func(r rolloutResult) float64 { return millis(r.whole) }
	own := func(r rolloutResult) float64 { return millis(r.own) }
	alone := func(r rolloutResult) float64 { return millis(r.alone) }
	requests, failed := 0, 0
	for _, r := range runs {
		requests, failed = requests+r.requests, failed+r.failed
	}
	var waits, oldWaits, differences []time.Duration
	for i, r := range runs {
		waits = append(waits, r.own)
		oldWaits = append(oldWaits, before[i].own)
		differences = append(differences, r.own-before[i].own)
	}
	t := table{title: fmt.Sprintf("rolling upgrade of three members, probation 0, one writer each, medians of %d", rollPairs)}
	t.add("first claim to last member done", "%.0f ms", median(runs, whole))
	t.add(fmt.Sprintf("  the same with %.7s", lastRelease.Commit), "%.0f ms", median(before, whole))
	t.add("  times that", "%.2f", median(runs, whole)/median(before, whole))
	for i := range members {
		t.aim(fmt.Sprintf("n%d out of service", i+1), "%.0f ms", median(runs, func(r rolloutResult) float64 { return millis(r.out[i]) }), 1000)
	}
	t.aim("longest write stall, the cluster", "%.0f ms", median(runs, func(r rolloutResult) float64 { return millis(r.stall) }), 20)
	t.add("  the same without a rollout", "%.0f ms", median(runs, func(r rolloutResult) float64 { return millis(r.calm) }))
	t.add("longest wait of a client of a member that restarts", "%s", withRange(waits))
	t.add(fmt.Sprintf("  the same with %.7s", lastRelease.Commit), "%s", withRange(oldWaits))
	t.add("  the difference within a pair", "%s", withRange(differences))
	t.add("  the same without a rollout", "%.0f ms", median(runs, alone))
	t.aim("  times that", "%.1f", median(runs, own)/median(runs, alone), 2)
	t.aim(fmt.Sprintf("writes that failed, of %d", requests), "%.0f", float64(failed), 0)
	t.print(b)
	return nil
}

// withRange formats the median of some durations, their middle half and their range.
func withRange(all []time.Duration) string {
	all = slices.Sorted(slices.Values(all))
	last, quarter := len(all)-1, len(all)/4
	return fmt.Sprintf("%.0f ms (half: %.0f to %.0f; all: %.0f to %.0f)",
		median(all, millis), millis(all[quarter]), millis(all[last-quarter]), millis(all[0]), millis(all[last]))
}

// ofLastRelease returns a bench whose binaries and package are both built from the last release.
func (b *bench) ofLastRelease(ctx context.Context) (released *bench, err error) {
	released = &bench{Writer: b.Writer, builder: b.builder, dir: b.dir}
	if released.old, err = b.released(ctx); err != nil {
		return nil, err
	}
	next, err := b.builder.Binaries(ctx, lab.Build{Version: "1.1.0", Commit: lastRelease.Commit})
	if err != nil {
		return nil, err
	}
	released.archive, err = b.builder.Package(ctx, filepath.Join(released.old, "theseus"), "1.1.0", next, "")
	return released, err
}

// rollOnce upgrades a new cluster.
func (b *bench) rollOnce(ctx context.Context) (r rolloutResult, err error) {
	err = b.with(ctx, members, func(c *lab.Cluster) error {
		followers, err := c.Followers(ctx)
		if err != nil {
			return err
		}
		through := followers[0]
		if err := c.Staged(ctx, through, b.archive); err != nil {
			return err
		}
		r, err = rollUnderLoad(ctx, c, through)
		return err
	})
	return r, err
}

// rollUnderLoad runs the staged upgrade with a writer on every member.
func rollUnderLoad(ctx context.Context, c *lab.Cluster, through *lab.Member) (r rolloutResult, err error) {
	ws, err := startWriters(ctx, c, writePace)
	if err != nil {
		return r, err
	}
	calm, err := awaitBaseline(ctx)
	var end lab.Status
	if err == nil {
		end, err = roll(ctx, c, through)
	}
	ended := time.Now()
	tallies := ws.Stop()
	if err != nil {
		return r, err
	}
	r.requests, r.failed = tallies.Requests(), tallies.Failed()
	return r, r.read(ws, calm, end.Transcript, ended)
}

// span is a time interval.
type span struct{ from, to time.Time }

// awaitBaseline waits for baselineTime and returns that interval.
func awaitBaseline(ctx context.Context) (s span, err error) {
	s.from = time.Now()
	err = sleep.OrErr(ctx, baselineTime)
	s.to = time.Now()
	return s, err
}

func roll(ctx context.Context, c *lab.Cluster, m *lab.Member) (lab.Status, error) {
	if err := c.Run(ctx, m, `{"probation":"0s"}`); err != nil {
		return lab.Status{}, err
	}
	end, err := c.Follow(ctx, func(string) {})
	if err == nil && end.Status != "finished" {
		err = fmt.Errorf("the upgrade ended %s: %s", end.Status, end.Final)
	}
	return end, err
}

// read computes the results from the recorded times.
func (r *rolloutResult) read(ws *writers, calm span, transcript []string, ended time.Time) error {
	claims, err := timesOf(transcript, ": claimed")
	dones, err2 := timesOf(transcript, ": done")
	if err := errors.Join(err, err2); err != nil {
		return err
	}
	first, last := claims[0], dones[len(dones)-1]
	r.whole = last.Sub(first)
	r.stall, r.own = ws.stall(first, ended)
	r.calm, r.alone = ws.stall(calm.from, calm.to)
	for _, w := range ws.each {
		r.out = append(r.out, longestGap(w.acked, first, ended))
	}
	return nil
}
