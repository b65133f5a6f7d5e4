package main

import (
	"context"
	"errors"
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

// platformPackage compares an upgrade with this build's package for one platform, and the last release's with its full zip.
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
	last, err := b.builder.Release(ctx, lab.Build{Version: packageVersion, Commit: lastRelease.Commit}, key, "amd64", "arm64")
	if err != nil {
		return err
	}
	this, err := b.builder.Release(ctx, lab.Build{Version: packageVersion}, key, runtime.GOARCH)
	if err != nil {
		return err
	}
	full := filepath.Join(last, "release", "theseus-"+packageVersion+".zip")
	small := filepath.Join(this, "release", lab.PlatformPackage(packageVersion))
	if err := printSizes(b, last, this, full, small); err != nil {
		return err
	}
	sides := []*packageSide{
		{title: lastRelease.Name() + " with its full zip", bin: releasedBin, file: full},
		{title: "this build with its package", bin: b.old, file: small},
		{title: lastRelease.Name() + " with this build's package", bin: releasedBin, file: small},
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

// printSizes compares the files below two results of Builder.Release, and their packages.
func printSizes(b *bench, last, this, full, small string) error {
	t := table{title: "sizes: " + lastRelease.Name() + ", and this build"}
	deb := "release/*_" + runtime.GOARCH + ".deb"
	rpm := "release/*." + map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH] + ".rpm"
	var ratio float64
	for _, file := range []struct{ title, before, now string }{
		{"theseusd", last + "/theseusd", this + "/theseusd"},
		{"theseus", last + "/theseus", this + "/theseus"},
		{"the deb", last + "/" + deb, this + "/" + deb},
		{"the rpm", last + "/" + rpm, this + "/" + rpm},
		{"the full zip, and the package for one platform", full, small},
	} {
		before, errBefore := megabytes(file.before)
		now, errNow := megabytes(file.now)
		if err := errors.Join(errBefore, errNow); err != nil {
			return err
		}
		t.add(file.title, "%.1f MB, %.1f MB", before, now)
		ratio = now / before
	}
	t.aim("  ratio", "%.2f", ratio, 0.3)
	t.print(b)
	return nil
}

// megabytes returns the size of the one file that matches a pattern.
func megabytes(pattern string) (float64, error) {
	files, _ := filepath.Glob(pattern)
	if len(files) != 1 {
		return 0, fmt.Errorf("%s matches %d files, not one", pattern, len(files))
	}
	info, err := os.Stat(files[0])
	if err != nil {
		return 0, err
	}
	return float64(info.Size()) / 1e6, nil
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

// printPackageRounds prints the medians. The first side is the baseline, and the second has the aims.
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
	t.aim("this build's time, ratio to "+lastRelease.Name(), "%.2f", ratio(packageRound.seconds), 0.5)
	t.aim("this build's memory, ratio to "+lastRelease.Name(), "%.2f", ratio(packageRound.peak), 1)
	t.print(b)
}
