package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
)

var fleetSize = flag.Int("members", 100, "the number of members in the measures fleet, observers and list")

const (
	smallFleet  = 10
	fleetWrites = 21
	freezeTime  = 30 * time.Second
	// recoveryLimit ends the measure if the cluster does not recover at all.
	recoveryLimit = 5 * time.Minute
)

// fleetResult holds the figures of one cluster of three voters and many observers.
type fleetResult struct {
	idle                 cpuShare // follower is the mean of the observers
	before, peak, after  int64    // the largest observer's memory: idle, while staging, and idle after the upgrade
	write                time.Duration
	staging, stagingCPU  time.Duration // the CPU is the mean of all members
	rollout              time.Duration
	turnCPU              time.Duration // the mean of all members, for each turn of the rollout
	commands             commandBytes  // of the rollout, on a voter
	rolling              int64         // the largest observer's memory during the rollout
	elections            int           // during the staging and the rollout
	afterKill, afterThaw time.Duration
}

// fleet compares a cluster of a hundred members with one of ten.
func fleet(ctx context.Context, b *bench) error {
	var r [2]fleetResult
	for i, size := range []int{smallFleet, *fleetSize} {
		err := b.withPlan(ctx, lab.Plan{Size: size, Voters: members}, func(c *lab.Cluster) error {
			return r[i].measure(ctx, c, b.archive)
		})
		if err != nil {
			return fmt.Errorf("%d members: %w; measured until then: %+v", size, err, r[i])
		}
		r[i].table(size).print(b)
	}
	t := table{title: fmt.Sprintf("%d members compared with %d", *fleetSize, smallFleet)}
	t.aim("staging's CPU per member", "%.2f", r[1].stagingCPU.Seconds()/r[0].stagingCPU.Seconds(), 2)
	t.aim("the rollout's CPU per member and turn", "%.2f", r[1].turnCPU.Seconds()/r[0].turnCPU.Seconds(), 2)
	t.aim("a command's bytes in the log", "%.2f", r[1].commands.log/r[0].commands.log, 2)
	t.aim("a command's bytes on the disk", "%.2f", r[1].commands.disk/r[0].commands.disk, 2)
	t.print(b)
	return nil
}

func (r *fleetResult) table(size int) *table {
	t := &table{title: fmt.Sprintf("%d voters and %d observers", members, size-members)}
	t.add("CPU of an idle observer; of the leader", "%.2f; %.2f %% of a core", r.idle.follower, r.idle.leader)
	t.aim("memory of the largest idle observer", "%.0f MiB", float64(r.before)/mib, 20)
	t.aim("  while it stages the package", "%.0f MiB", float64(r.peak)/mib, 20)
	t.aim("  during the rollout", "%.0f MiB", float64(r.rolling)/mib, 20)
	t.aim("  after the upgrade", "%.0f MiB", float64(r.after)/mib, 20)
	t.add("a write through an observer", "%.0f ms", millis(r.write))
	t.add("staging Theseus's package", "%.1f s", r.staging.Seconds())
	t.add("  CPU per member", "%.0f ms", millis(r.stagingCPU))
	t.add("its rollout, probation 0", "%.1f s", r.rollout.Seconds())
	t.add("  CPU per member and turn", "%.1f ms", millis(r.turnCPU))
	t.add("  commands per turn", "%.1f", float64(r.commands.count)/float64(size))
	t.add("  a command in the log, mean", "%.0f bytes", r.commands.log)
	t.add("  a voter's writes to store and log for a command, median", "%.0f KiB", r.commands.disk/1024)
	t.aim("new leaders during both, with the planned one", "%.0f", float64(r.elections), 1)
	t.aim("first write after the leader is killed", "%.1f s", r.afterKill.Seconds(), 10)
	t.aim(fmt.Sprintf("first write after the voters were frozen for %s", freezeTime), "%.1f s", r.afterThaw.Seconds(), 10)
	return t
}

func (r *fleetResult) measure(ctx context.Context, c *lab.Cluster, archive string) error {
	if err := c.CreateProfile(ctx, c.Members[0], "fleet"); err != nil {
		return err
	}
	for _, step := range []struct {
		name string
		do   func(context.Context, *lab.Cluster) error
	}{
		{"the idle cluster", r.measureIdle}, {"writes", r.measureWrites}, {"a killed leader", r.killLeader}, {"frozen voters", r.freezeVoters},
		{"staging", func(ctx context.Context, c *lab.Cluster) error { return r.stage(ctx, c, archive) }}, {"the rollout", r.upgrade},
	} {
		if err := step.do(ctx, c); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		fmt.Fprintf(os.Stderr, "%d members: measured %s; load %s\n", len(c.Members), step.name, load())
	}
	return nil
}

func (r *fleetResult) measureIdle(ctx context.Context, c *lab.Cluster) (err error) {
	if r.idle, err = idleShares(ctx, c); err != nil {
		return err
	}
	r.before, err = observerMemory(ctx, c, func() error { return nil })
	return err
}

func (r *fleetResult) measureWrites(ctx context.Context, c *lab.Cluster) error {
	var took []time.Duration
	for range fleetWrites {
		began := time.Now()
		if err := writeThroughObserver(ctx, c); err != nil {
			return err
		}
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	r.write = took[len(took)/2]
	return nil
}

func (r *fleetResult) killLeader(ctx context.Context, c *lab.Cluster) error {
	leader, err := c.Leader(ctx, c.Members[0])
	if err != nil {
		return err
	}
	if err := leader.Signal(syscall.SIGKILL); err != nil {
		return err
	}
	if r.afterKill, err = firstWrite(ctx, c); err != nil {
		return err
	}
	return errors.Join(leader.Start(), leader.AwaitReady(ctx))
}

func (r *fleetResult) freezeVoters(ctx context.Context, c *lab.Cluster) (err error) {
	signal := func(s syscall.Signal) (err error) {
		for _, m := range c.Members[:members] {
			err = errors.Join(err, m.Signal(s))
		}
		return err
	}
	err = signal(syscall.SIGSTOP)
	sleep.For(ctx, freezeTime)
	if err := errors.Join(err, signal(syscall.SIGCONT)); err != nil {
		return err
	}
	if r.afterThaw, err = firstWrite(ctx, c); err != nil {
		return err
	}
	for _, m := range c.Members {
		if err := m.AwaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *fleetResult) stage(ctx context.Context, c *lab.Cluster, archive string) (err error) {
	if r.elections, err = countElections(c); err != nil {
		return err
	}
	began := time.Now()
	r.peak, err = observerMemory(ctx, c, func() error {
		all, err := cpuTimeDuring(c, func() error { return c.Staged(ctx, c.Members[0], archive) })
		r.stagingCPU = all / time.Duration(len(c.Members))
		return err
	})
	r.staging = time.Since(began)
	return err
}

func (r *fleetResult) upgrade(ctx context.Context, c *lab.Cluster) (err error) {
	began := time.Now()
	r.rolling, err = observerMemory(ctx, c, func() error {
		all, err := cpuTimeDuring(c, func() (err error) {
			r.commands, err = commandBytesDuring(ctx, c, c.Members[0], func() error { return runToCompletion(ctx, c) })
			return err
		})
		r.turnCPU = all / time.Duration(len(c.Members)*len(c.Members))
		return err
	})
	if err != nil {
		return err
	}
	r.rollout = time.Since(began)
	elections, err := countElections(c)
	if err != nil {
		return err
	}
	r.elections = elections - r.elections
	sleep.For(ctx, idleTime)
	r.after, err = observerMemory(ctx, c, func() error { return nil })
	return err
}

func runToCompletion(ctx context.Context, c *lab.Cluster) error {
	if err := c.Run(ctx, c.Members[0], `{"probation":"0s"}`); err != nil {
		return err
	}
	return awaitCompletion(ctx, c)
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

// observerMemory returns the most memory that an observer has used while do ran.
func observerMemory(ctx context.Context, c *lab.Cluster, do func() error) (most int64, err error) {
	meters, err := startMetersEvery(ctx, c.Members[members:], time.Second)
	if err != nil {
		return 0, err
	}
	uses, err := stopMeters(meters, do())
	for _, u := range uses {
		most = max(most, u.peak)
	}
	return most, err
}

// firstWrite returns the time until a write succeeds.
func firstWrite(ctx context.Context, c *lab.Cluster) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, recoveryLimit)
	defer cancel()
	began := time.Now()
	err := lab.Until(ctx, "a write to succeed", func() (bool, error) {
		err := writeThroughObserver(ctx, c)
		return err == nil, err
	})
	return time.Since(began), err
}

func writeThroughObserver(ctx context.Context, c *lab.Cluster) error {
	return writeThrough(ctx, c, c.Members[len(c.Members)-1])
}

func writeThrough(ctx context.Context, c *lab.Cluster, m *lab.Member) error {
	a, err := c.Do(ctx, m, lab.Text("POST", "/api/v3/profiles/fleet/params/at", "", fmt.Sprint(time.Now().UnixMilli())))
	if err == nil && a.Status != http.StatusOK && a.Status != http.StatusCreated {
		err = a.Problem()
	}
	return err
}
