package main

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// waves compares an upgrade in waves with one that takes one host at a time.
func waves(ctx context.Context, b *bench) error {
	const hosts = 30
	web := lab.ShellService{Name: "web", Fields: "max-unavailable: 25%\nstop: \"true\"\nstart: sleep 1\nhealthy: \"true\"\n"}
	return b.withService(ctx, web, hosts, func(c *lab.Cluster) error {
		var seconds []float64
		for i, limit := range []string{"1", "25%"} {
			file, err := web.Build(ctx, c, fmt.Sprint("1.0.", i+1))
			if err != nil {
				return err
			}
			took, err := timeTurns(ctx, c, file, "--probation", "1s", "--max-unavailable", limit)
			if err != nil {
				return err
			}
			seconds = append(seconds, took.Seconds())
		}
		t := table{title: fmt.Sprintf("a service that starts in 1 s on %d members (%d voters), probation 1 s", hosts, members)}
		t.add("one host at a time", "%.1f s", seconds[0])
		t.aim("max-unavailable: 25%", "%.1f s", seconds[1], seconds[0]/3)
		t.print(b)
		return nil
	})
}

// withService runs do on a cluster whose hosts have adopted version 1.0.0 of a service.
func (b *bench) withService(ctx context.Context, s lab.ShellService, size int, do func(*lab.Cluster) error) error {
	return b.withPlan(ctx, lab.Plan{Size: size, Voters: members, Prepare: lab.WithServices}, func(c *lab.Cluster) error {
		if err := s.Adopt(ctx, c); err != nil {
			return err
		}
		return do(c)
	})
}

// timeTurns upgrades, and returns the time from the end of the checks to the end of the last turn.
func timeTurns(ctx context.Context, c *lab.Cluster, file string, flags ...string) (time.Duration, error) {
	if _, err := c.CLI(ctx, c.Members[0], append([]string{"system", "upgrade", file, "--probation", "0s", "--soak", "0"}, flags...)...); err != nil {
		return 0, err
	}
	s, err := c.UpToDate(ctx, c.Members[0])
	if err != nil {
		return 0, err
	}
	rolling, err := timesOf(s.Transcript, "rolling")
	if err != nil {
		return 0, err
	}
	done, err := timesOf(s.Transcript, ": done")
	if err != nil {
		return 0, err
	}
	return done[len(done)-1].Sub(rolling[0]), nil
}
