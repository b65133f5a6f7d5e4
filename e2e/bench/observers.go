package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
)

var (
	fleetSize     = flag.Int("members", 100, "the number of members in the measure observers")
	observerSides = flag.String("sides", "25%,1,release", "in the measure observers: values of --max-unavailable, and the last release")
)

// observersResult holds the figures of one upgrade. All but the first are of its rollout, from the start to the completion.
type observersResult struct {
	staging   time.Duration
	took, cpu time.Duration
	refusals  int
	elections int
	writes    roundRobin
}

// observers compares upgrades of Theseus, in waves and one member at a time, with that of the last release.
func observers(ctx context.Context, b *bench) error {
	results := map[string]*observersResult{}
	for side := range strings.SplitSeq(*observerSides, ",") {
		results[side] = &observersResult{}
		if err := results[side].run(ctx, b, side); err != nil {
			return fmt.Errorf("%s: %w", side, err)
		}
	}
	base := results["release"]
	if base == nil {
		return nil
	}
	t := table{title: "in proportion to the last release"}
	if r := results["25%"]; r != nil {
		t.aim("the time in waves", "%.2f", r.took.Seconds()/base.took.Seconds(), 1.0/3)
		t.aim("  its CPU", "%.2f", r.cpu.Seconds()/base.cpu.Seconds(), 0.5)
	}
	if r := results["1"]; r != nil {
		t.aim("the time, one at a time", "%.2f", r.took.Seconds()/base.took.Seconds(), 1)
		t.aim("  its CPU", "%.2f", r.cpu.Seconds()/base.cpu.Seconds(), 1)
	}
	t.print(b)
	return nil
}

// run upgrades a new cluster from one build to the same build with a later version, and prints the figures.
func (r *observersResult) run(ctx context.Context, b *bench, side string) error {
	title, commit, options := "--max-unavailable "+side, "", fmt.Sprintf(`{"maxUnavailable":%q}`, side)
	if side == "release" {
		title, commit, options = "the last release", lastRelease.Commit, ""
	}
	old, err := b.builder.Binaries(ctx, lab.Build{Version: "1.0.0", Commit: commit})
	if err != nil {
		return err
	}
	next, err := b.builder.Binaries(ctx, lab.Build{Version: "1.1.0", Commit: commit})
	if err != nil {
		return err
	}
	daemon, err := b.daemonAlone(next)
	if err != nil {
		return err
	}
	archive, err := b.builder.Package(ctx, filepath.Join(old, "theseus"), "1.1.0", daemon, "")
	if err != nil {
		return err
	}
	err = b.withPlan(ctx, lab.Plan{Bin: old, Size: *fleetSize, Voters: members}, func(c *lab.Cluster) error {
		if err := r.measure(ctx, c, archive, options); err != nil || !*transcripts {
			return err
		}
		s, err := c.Status(ctx, c.Members[0])
		fmt.Fprintln(b, strings.Join(s.Transcript, "\n"))
		return err
	})
	if err != nil {
		return err
	}
	t := table{title: fmt.Sprintf("%s: %d members, the default probation, five writes a second", title, *fleetSize)}
	t.add("staging", "%.0f s", r.staging.Seconds())
	t.add("the rollout", "%.0f s, with %.0f s of CPU", r.took.Seconds(), r.cpu.Seconds())
	t.aim("  refused starts", "%.0f", float64(r.refusals), 0)
	t.aim("  new leaders, with the planned one", "%.0f", float64(r.elections), 1)
	t.aim(fmt.Sprintf("  writes that failed, of %d", r.writes.sent), "%.0f", float64(len(r.writes.failures)), 0)
	t.add("  the slowest write", "%.1f s", r.writes.slowest.Seconds())
	t.print(b)
	for _, failure := range r.writes.failures {
		fmt.Fprintln(b, " ", failure)
	}
	return nil
}

// daemonAlone returns a directory with only the theseusd of bin. It halves the staging, which is not compared.
func (b *bench) daemonAlone(bin string) (string, error) {
	return b.builder.Once("daemon/"+filepath.Base(bin), func(dir string) error {
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		return os.Link(filepath.Join(bin, "theseusd"), filepath.Join(dir, "theseusd"))
	})
}

func (r *observersResult) measure(ctx context.Context, c *lab.Cluster, archive, options string) error {
	began := time.Now()
	if err := c.Staged(ctx, c.Members[0], archive); err != nil {
		return err
	}
	r.staging = time.Since(began)
	earlier, err := countElections(c)
	if err != nil {
		return err
	}
	stopWriting, err := r.writes.start(ctx, c)
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "%d members: staged in %.0f s, and the rollout begins; load %s\n", len(c.Members), r.staging.Seconds(), load())
	began = time.Now()
	r.cpu, err = cpuTimeDuring(c, func() error {
		if err := r.start(ctx, c, options); err != nil {
			return err
		}
		return awaitCompletion(ctx, c)
	})
	r.took = time.Since(began)
	stopWriting()
	if err != nil {
		return err
	}
	all, err := countElections(c)
	r.elections = all - earlier
	if err != nil || r.elections <= 1 {
		return err
	}
	return printElections(c.Members[:members])
}

// printElections prints the lines in which the voters have logged elections and their causes.
func printElections(voters []*lab.Member) error {
	for _, m := range voters {
		log, err := os.ReadFile(m.Log())
		if err != nil {
			return err
		}
		for line := range strings.Lines(string(log)) {
			if electionLine.MatchString(line) {
				fmt.Fprint(os.Stderr, m.Name, ": ", line)
			}
		}
	}
	return nil
}

var electionLine = regexp.MustCompile(`election|quorum|failed to contact|stepping down|leads the cluster`)

// start starts the run. It repeats a refused start, as an operator would; that time counts for the rollout.
func (r *observersResult) start(ctx context.Context, c *lab.Cluster, options string) error {
	const attempts = 10
	for {
		err := c.Run(ctx, c.Members[0], options)
		if err == nil {
			return nil
		}
		r.refusals++
		if r.refusals == attempts {
			return err
		}
		fmt.Fprintln(os.Stderr, "the start was refused:", err)
		sleep.For(ctx, 5*time.Second)
	}
}

// awaitCompletion asks a voter for the status every second until the upgrade is completed.
func awaitCompletion(ctx context.Context, c *lab.Cluster) error {
	var s lab.Status
	err := lab.Until(ctx, "the upgrade to end", func() (_ bool, err error) {
		sleep.For(ctx, time.Second)
		s, err = c.Status(ctx, c.Members[0])
		return s.Completed || s.Status == "failed", err
	})
	if err == nil && (!s.Completed || s.InStep("done") != len(c.Members)) {
		err = fmt.Errorf("the upgrade ended %s with %d members done: %s", s.Status, s.InStep("done"), s.Final)
	}
	return err
}

// countElections returns how often a voter has become the leader.
func countElections(c *lab.Cluster) (n int, err error) {
	for _, m := range c.Members[:members] {
		log, err := os.ReadFile(m.Log())
		if err != nil {
			return 0, err
		}
		n += bytes.Count(log, []byte("this member leads the cluster"))
	}
	return n, nil
}
