package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	packageRounds  = 5
	packageVersion = "1.1.0"
	// packagePace is the interval between a client's requests. The clients must not take the cores from the upgrade.
	packagePace = 50 * time.Millisecond
)

// packageSide is a build that members start with, the package that upgrades them, and the results.
type packageSide struct {
	title, bin, file string
	rounds           []packageRound
}

// packageRound holds the figures of one upgrade.
type packageRound struct {
	staging, whole   time.Duration // from the first byte of the upload
	uses             []usage
	requests, failed int
}

func (r packageRound) seconds() float64 { return r.whole.Seconds() }

// peak returns the highest anonymous memory of a member, in MiB.
func (r packageRound) peak() float64 {
	return staged{uses: r.uses}.most(func(u usage) float64 { return float64(u.peak) / mib })
}

// platformPackage times an upgrade from its upload on, with a release's package for one platform, beside the last release.
func platformPackage(ctx context.Context, b *bench) error {
	key, err := b.builder.Key(ctx, filepath.Join(b.old, "theseus"), "release")
	if err != nil {
		return err
	}
	releasedBin, err := b.released(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "making both releases, which takes minutes")
	last, err := b.builder.Release(ctx, lab.Build{Version: packageVersion, Commit: lastRelease.Commit}, key, runtime.GOARCH)
	if err != nil {
		return err
	}
	this, err := b.builder.Release(ctx, lab.Build{Version: packageVersion}, key, runtime.GOARCH)
	if err != nil {
		return err
	}
	file := filepath.Join("release", lab.PlatformPackage(packageVersion))
	sides := []*packageSide{
		{title: lastRelease.Name(), bin: releasedBin, file: filepath.Join(last, file)},
		{title: "this build", bin: b.old, file: filepath.Join(this, file)},
	}
	for range packageRounds {
		for _, side := range sides {
			if err := side.upgrade(ctx, b, key+".pub"); err != nil {
				return fmt.Errorf("%s: %w", side.title, err)
			}
		}
	}
	printPackageRounds(b, sides)
	return nil
}

// upgrade adds a round on a new cluster.
func (s *packageSide) upgrade(ctx context.Context, b *bench, trustedKey string) error {
	return b.withPlan(ctx, lab.Plan{Size: members, Bin: s.bin, TrustedKey: trustedKey}, func(c *lab.Cluster) error {
		followers, err := c.Followers(ctx)
		if err != nil {
			return err
		}
		if err := b.warmPageCache(s.file); err != nil {
			return err
		}
		load, err := c.StartWriters(ctx, packagePace)
		if err != nil {
			return err
		}
		var r packageRound
		err = r.measure(ctx, c, followers[0], s.file)
		tallies := load.Stop()
		r.requests = tallies.Requests()
		r.failed = tallies.Failed()
		s.rounds = append(s.rounds, r)
		return err
	})
}

func (r *packageRound) measure(ctx context.Context, c *lab.Cluster, through *lab.Member, file string) error {
	meters, err := startMeters(ctx, c)
	if err != nil {
		return err
	}
	began := time.Now()
	err = c.Staged(ctx, through, file)
	r.staging = time.Since(began)
	if err == nil {
		_, err = roll(ctx, c, through)
	}
	r.whole = time.Since(began)
	r.uses, err = stopMeters(meters, err)
	return err
}

// printPackageRounds prints the medians. The first side is the last release, and the second this build.
func printPackageRounds(b *bench, sides []*packageSide) {
	t := table{title: fmt.Sprintf("upload to finished: three members, probation 0, medians of %d alternating rounds", packageRounds)}
	for _, side := range sides {
		var requests, failed int
		for _, r := range side.rounds {
			requests += r.requests
			failed += r.failed
		}
		staging := median(side.rounds, func(r packageRound) float64 { return r.staging.Seconds() })
		cpu := median(side.rounds, func(r packageRound) float64 { return staged{uses: r.uses}.cpu().Seconds() })
		t.add(side.title, "%.2f s, of which staging %.2f s; %.2f s of CPU", median(side.rounds, packageRound.seconds), staging, cpu)
		t.add("  peak of anonymous memory, highest of all members", "%.0f MiB", median(side.rounds, packageRound.peak))
		t.aim(fmt.Sprintf("  writes that failed, of %d", requests), "%.0f", float64(failed), 0)
	}
	ratio := func(f func(packageRound) float64) float64 {
		return median(sides[1].rounds, f) / median(sides[0].rounds, f)
	}
	t.add("this build's time, ratio to "+lastRelease.Name(), "%.2f", ratio(packageRound.seconds))
	t.aim("this build's memory, ratio to "+lastRelease.Name(), "%.2f", ratio(packageRound.peak), 1)
	t.print(b)
}
