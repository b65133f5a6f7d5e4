package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
)

const (
	restingRounds = 3
	restingRound  = 2 * time.Minute
)

// resting compares the CPU that an idle host of a Patroni stack spends on this build, and on the last release.
// Both stacks run at once, because the same work costs more CPU time on a busy machine.
func resting(ctx context.Context, b *bench) error {
	released, err := b.released(ctx)
	if err != nil {
		return err
	}
	root, err := b.builder.SmallPatroniRoot(ctx)
	if err != nil {
		return err
	}
	return b.withPatroni(ctx, "release", root, released, func(release patroniHosts) error {
		return b.withPatroni(ctx, "build", root, b.old, func(build patroniHosts) error {
			return compareResting(ctx, b, [2]patroniHosts{build, release})
		})
	})
}

func compareResting(ctx context.Context, b *bench, stacks [2]patroniHosts) error {
	if err := sleep.OrErr(ctx, time.Minute); err != nil {
		return err
	}
	t := table{title: "CPU of Theseus on an idle host of a Patroni stack, in % of a core"}
	var build, release float64
	for round := range restingRounds {
		shares, err := restingShares(ctx, stacks)
		if err != nil {
			return err
		}
		t.add(fmt.Sprintf("round %d of %s, at load %s", round+1, restingRound, load()), "%.2f %% against %.2f %%", shares[0], shares[1])
		build += shares[0] / restingRounds
		release += shares[1] / restingRounds
	}
	t.add("this build", "%.2f %%", build)
	t.add(fmt.Sprintf("the release %.8s", lastRelease.Commit), "%.2f %%", release)
	t.aim("in proportion", "%.2f", build/release, 1.2)
	t.print(b)
	return nil
}

// restingShares returns the mean of each stack's hosts over one round.
func restingShares(ctx context.Context, stacks [2]patroniHosts) (shares [2]float64, err error) {
	var before [2]time.Duration
	var began [2]time.Time
	for i, p := range stacks {
		if before[i], err = p.theseusCPU(ctx); err != nil {
			return shares, err
		}
		began[i] = time.Now()
	}
	if err := sleep.OrErr(ctx, restingRound); err != nil {
		return shares, err
	}
	for i, p := range stacks {
		after, err := p.theseusCPU(ctx)
		if err != nil {
			return shares, err
		}
		shares[i] = 100 * (after - before[i]).Seconds() / time.Since(began[i]).Seconds() / members
	}
	return shares, nil
}

// theseusCPU returns the CPU time of all daemons and root helpers, with the commands that they have run.
func (p patroniHosts) theseusCPU(ctx context.Context) (sum time.Duration, err error) {
	for _, h := range p.Hosts {
		out, err := h.Run(ctx, "sed -n 's/^usage_usec //p' /sys/fs/cgroup/system.slice/theseus{d,-service-helper}.service/cpu.stat")
		if err != nil {
			return 0, err
		}
		for word := range strings.FieldsSeq(out) {
			micros, err := strconv.ParseInt(word, 10, 64)
			if err != nil {
				return 0, err
			}
			sum += time.Duration(micros) * time.Microsecond
		}
	}
	return sum, nil
}
