package main

import (
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sync/errgroup"
)

const probeEvery = 100 * time.Millisecond

// probeDisk appends to a file and syncs it until stop is called, which returns each sync. That tells
// a stall of the shared disk from one of Theseus.
func probeDisk(ctx context.Context, dir string) (stop func() ([]span, error)) {
	ctx, cancel := context.WithCancel(ctx)
	var syncs []span
	var g errgroup.Group
	g.Go(func() error {
		f, err := os.CreateTemp(dir, "probe-")
		if err != nil {
			return err
		}
		for ; err == nil && ctx.Err() == nil; pause(ctx, probeEvery) {
			began := time.Now()
			_, err = f.WriteString("probe\n")
			err = errors.Join(err, f.Sync())
			syncs = append(syncs, span{began, time.Now()})
		}
		return errors.Join(err, f.Close(), os.Remove(f.Name()))
	})
	return func() ([]span, error) {
		cancel()
		err := g.Wait()
		return syncs, err
	}
}

// longestIn returns the length of the longest span that overlaps a period.
func longestIn(spans []span, period span) (longest time.Duration) {
	for _, s := range spans {
		if s.from.Before(period.to) && s.to.After(period.from) {
			longest = max(longest, s.length())
		}
	}
	return longest
}
