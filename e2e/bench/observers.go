package main

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// observersResult holds the figures of one upgrade, from its start to its completion.
type observersResult struct {
	took, cpu time.Duration
	elections int
	writes    lab.Tallies
}

// observers compares an upgrade of Theseus in waves with one that takes one member at a time.
func observers(ctx context.Context, b *bench) error {
	t := table{title: fmt.Sprintf("%d voters and %d observers, the default probation, ten writes a second", members, *fleetSize-members)}
	var r [2]observersResult
	for i, limit := range []string{"1", "25%"} {
		err := b.withPlan(ctx, lab.Plan{Size: *fleetSize, Voters: members}, func(c *lab.Cluster) error {
			return r[i].measure(ctx, c, b.archive, limit)
		})
		if err != nil {
			return fmt.Errorf("--max-unavailable %s: %w", limit, err)
		}
		t.add("--max-unavailable "+limit, "%.0f s, with %.0f s of CPU", r[i].took.Seconds(), r[i].cpu.Seconds())
		t.aim("  new leaders, with the planned one", "%.0f", float64(r[i].elections), 1)
		t.aim(fmt.Sprintf("  writes that failed, of %d", r[i].writes.Requests()), "%.0f", float64(r[i].writes.Failed()), 0)
	}
	t.aim("ratio of the times", "%.2f", r[1].took.Seconds()/r[0].took.Seconds(), 1.0/3)
	t.aim("ratio of the CPU", "%.2f", r[1].cpu.Seconds()/r[0].cpu.Seconds(), 0.5)
	t.print(b)
	return nil
}

func (r *observersResult) measure(ctx context.Context, c *lab.Cluster, archive, limit string) error {
	if err := c.Staged(ctx, c.Members[0], archive); err != nil {
		return err
	}
	earlier, err := countElections(c)
	if err != nil {
		return err
	}
	writers, err := c.StartWriters(ctx, time.Duration(len(c.Members))*100*time.Millisecond)
	if err != nil {
		return err
	}
	began := time.Now()
	r.cpu, err = cpuTimeDuring(c, func() error {
		if err := c.Run(ctx, c.Members[0], fmt.Sprintf(`{"maxUnavailable":%q}`, limit)); err != nil {
			return err
		}
		return awaitCompletion(ctx, c)
	})
	r.took = time.Since(began)
	r.writes = writers.Stop()
	if err != nil {
		return err
	}
	all, err := countElections(c)
	r.elections = all - earlier
	return err
}
