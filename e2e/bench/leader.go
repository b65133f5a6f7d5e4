package main

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
)

const (
	idleTime   = 30 * time.Second
	idleRest   = 3 * time.Second // after the last member has joined
	lossRounds = 5
	lossTime   = 5 * time.Second // time for the other members to accept writes again
)

// idle measures the resource usage of an idle cluster.
func idle(ctx context.Context, b *bench) error {
	small, err := b.idleOnce(ctx, members)
	if err != nil {
		return err
	}
	large, err := b.idleOnce(ctx, members+2)
	if err != nil {
		return err
	}
	t := table{title: fmt.Sprintf("CPU of an idle cluster over %s, in %% of a core", idleTime)}
	t.aim("the leader of 3", "%.2f %%", small.leader, 0.5)
	t.add("a follower of 3", "%.2f %%", small.follower)
	t.aim("the leader, per additional member", "%.2f %%", (large.leader-small.leader)/2, 0.05)
	t.print(b)
	return nil
}

// cpuShare holds CPU usage as a percentage of one core.
type cpuShare struct{ leader, follower float64 }

func (b *bench) idleOnce(ctx context.Context, size int) (s cpuShare, err error) {
	err = b.with(ctx, size, func(c *lab.Cluster) (err error) {
		s, err = idleShares(ctx, c)
		return err
	})
	return s, err
}

// idleShares measures the CPU usage of a cluster that has no clients.
func idleShares(ctx context.Context, c *lab.Cluster) (s cpuShare, err error) {
	leader, err := c.Leader(ctx, c.Members[0])
	if err != nil {
		return s, err
	}
	sleep.For(ctx, idleRest)
	before, err := cpuTicks(c)
	if err != nil {
		return s, err
	}
	sleep.For(ctx, idleTime)
	after, err := cpuTicks(c)
	if err != nil {
		return s, err
	}
	for i, m := range c.Members {
		part := float64(after[i]-before[i]) / idleTime.Seconds() // a tick is a hundredth of a second
		if m == leader {
			s.leader = part
		} else {
			s.follower += part / float64(len(c.Members)-1)
		}
	}
	return s, ctx.Err()
}

// cpuTicks returns each member's CPU time so far. It avoids the meter type, because a meter's sampling would
// wake the members up.
func cpuTicks(c *lab.Cluster) (all []int64, err error) {
	for _, m := range c.Members {
		p, runs := m.Daemon()
		if !runs {
			return nil, fmt.Errorf("%s is not running", m.Name)
		}
		one, err := p.CPU()
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

// cpuTimeDuring returns the CPU time of all members while do runs. The count survives an exec.
func cpuTimeDuring(c *lab.Cluster, do func() error) (all time.Duration, err error) {
	before, err := cpuTicks(c)
	if err != nil {
		return 0, err
	}
	if err := do(); err != nil {
		return 0, err
	}
	after, err := cpuTicks(c)
	for i := range after {
		all += time.Duration(after[i]-before[i]) * 10 * time.Millisecond // a tick is a hundredth of a second
	}
	return all, err
}

// loss measures how long writes fail after the leader is lost. It tries a kill, and a machine failure
// simulated by stopping the process.
func loss(ctx context.Context, b *bench) error {
	var killed, stopped []time.Duration
	err := b.with(ctx, members, func(c *lab.Cluster) error {
		for range lossRounds {
			a, err := loseLeader(ctx, c, syscall.SIGKILL, (*lab.Member).Start)
			if err != nil {
				return err
			}
			z, err := loseLeader(ctx, c, syscall.SIGSTOP, func(m *lab.Member) error { return m.Signal(syscall.SIGCONT) })
			if err != nil {
				return err
			}
			killed, stopped = append(killed, a), append(stopped, z)
		}
		return nil
	})
	if err != nil {
		return err
	}
	t := table{title: fmt.Sprintf("write outage after the leader is lost, medians of %d", lossRounds)}
	t.aim("its process is killed", "%.0f ms", median(killed, millis), 100)
	t.aim("its machine does not respond", "%.0f ms", median(stopped, millis), 600)
	t.print(b)
	return nil
}

// loseLeader signals the leader while a writer runs on every member, and restores it at the end.
func loseLeader(ctx context.Context, c *lab.Cluster, how syscall.Signal, back func(*lab.Member) error) (stall time.Duration, err error) {
	leader, err := c.Leader(ctx, c.Members[0])
	if err != nil {
		return 0, err
	}
	ws, err := startWriters(ctx, c, writePace)
	if err != nil {
		return 0, err
	}
	sleep.For(ctx, baselineTime)
	lost := time.Now()
	err = leader.Signal(how)
	sleep.For(ctx, lossTime)
	ended := time.Now()
	err = errors.Join(err, back(leader)) // before stopping the writers, which may be waiting for the leader
	ws.Stop()
	if err != nil {
		return 0, err
	}
	stall, _ = ws.stall(lost, ended)
	return stall, lab.Until(ctx, "all members to agree on the leader", func() (bool, error) {
		now, err := c.Leader(ctx, c.Members[0])
		for _, m := range c.Members[1:] {
			other, otherErr := c.Leader(ctx, m)
			if err = errors.Join(err, otherErr); other != now {
				return false, err
			}
		}
		return err == nil, err
	})
}
