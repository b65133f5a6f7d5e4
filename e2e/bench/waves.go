package main

import (
	"context"
	"fmt"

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
