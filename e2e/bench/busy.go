package main

import (
	"context"
	"fmt"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	busyClients = 600
	busyRounds  = 2
)

// busy upgrades a cluster under hundreds of clients that write at full speed.
func busy(ctx context.Context, b *bench) error {
	var all lab.Tallies
	for range busyRounds {
		err := b.with(ctx, members, func(c *lab.Cluster) error {
			through := c.Members[1]
			if err := c.Staged(ctx, through, b.archive); err != nil {
				return err
			}
			ws, err := spreadWriters(ctx, c, busyClients, 0)
			if err != nil {
				return err
			}
			pause(ctx, calmTime)
			_, err = roll(ctx, c, through)
			all = append(all, ws.Stop()...)
			return err
		})
		if err != nil {
			return err
		}
	}
	t := table{title: fmt.Sprintf("%d rolling upgrades under %d clients at full speed", busyRounds, busyClients)}
	t.add("longest wait of a write", "%.0f ms", millis(slowest(all)))
	t.failures(all)
	t.print(b)
	return nil
}
