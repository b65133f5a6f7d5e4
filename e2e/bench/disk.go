package main

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/internal/os/sleep"
)

const probeEvery = 100 * time.Millisecond

// probeDisk appends to a file and syncs it until stop is called. stop returns the time span of each sync, to
// distinguish a stall of the shared disk from a stall of Theseus.
func probeDisk(ctx context.Context, dir string) (stop func() ([]span, error)) {
	ctx, cancel := context.WithCancel(ctx)
	var syncs []span
	var g errgroup.Group
	g.Go(func() error {
		f, err := os.CreateTemp(dir, "probe-")
		if err != nil {
			return err
		}
		for ; err == nil && ctx.Err() == nil; sleep.For(ctx, probeEvery) {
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

// warmPageCache gives each timed transfer the same starting conditions. It syncs earlier writes, then fills and frees
// enough page cache for three copies and a margin, because a virtual machine is several times slower on
// memory that it has not used recently.
func (b *bench) warmPageCache(file string) error {
	syscall.Sync()
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(b.dir, "prime-")
	if err != nil {
		return err
	}
	block := make([]byte, mib)
	for left := members*info.Size() + stageSize; left > 0 && err == nil; left -= mib {
		_, err = f.Write(block)
	}
	return errors.Join(err, f.Close(), os.Remove(f.Name()))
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
