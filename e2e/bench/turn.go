package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// emptyService has every command, and each of them does next to nothing.
const emptyService = `name: empty
version: 1.0.0
files: {/opt/empty: version}
start: "true"
stop: "true"
healthy: "true"
leader: test "$THESEUS_MEMBER" = n1
safe-to-stop: "true"
drain: "true"
undrain: "true"
running-version: read -r version < "$THESEUS_ROOT/opt/empty"; echo $version
`

// turn measures Theseus's own share of a host's turn, with a service whose commands do nothing.
func turn(ctx context.Context, b *bench) error {
	return b.withPlan(ctx, lab.Plan{Size: members, Prepare: lab.WithServices}, func(c *lab.Cluster) error {
		m := c.Members[0]
		build := func(version string) (string, error) {
			err := errors.Join(os.WriteFile(m.Dir+"/empty.yaml", []byte(emptyService), 0o644), os.WriteFile(m.Dir+"/version", []byte(version+"\n"), 0o644))
			file := m.Dir + "/" + version + ".zip"
			if err == nil {
				_, err = c.CLI(ctx, m, "package", "build", m.Dir+"/empty.yaml", "--version", version, "-o", file)
			}
			return file, err
		}
		file, err := build("1.0.0")
		for _, h := range c.Members {
			if err = errors.Join(err, os.Mkdir(h.Root()+"/opt", 0o755), os.WriteFile(h.Root()+"/opt/empty", []byte("1.0.0\n"), 0o644)); err == nil {
				_, err = c.CLI(ctx, h, "service", "adopt", file, "--root", h.Root(), "--yes")
			}
		}
		if err != nil {
			return err
		}
		if err := c.AwaitService(ctx, "empty", members); err != nil {
			return err
		}
		var turns []time.Duration
		for round := range serviceRounds {
			if file, err = build(fmt.Sprint("1.0.", round+1)); err != nil {
				return err
			}
			took, err := timeTurns(ctx, c, file)
			if err != nil {
				return err
			}
			turns = append(turns, took/members)
		}
		t := table{title: fmt.Sprintf("a service whose commands do nothing, median of %d upgrades", serviceRounds)}
		t.aim("one host's turn, with the choice of that host", "%.0f ms", median(turns, millis), 300)
		t.print(b)
		return nil
	})
}

// timeTurns upgrades, and returns the time from the end of the checks to the end of the last turn.
func timeTurns(ctx context.Context, c *lab.Cluster, file string) (time.Duration, error) {
	if _, err := c.CLI(ctx, c.Members[0], "system", "upgrade", file, "--probation", "0s", "--soak", "0"); err != nil {
		return 0, err
	}
	s, err := c.UpToDate(ctx, c.Members[0])
	if err != nil {
		return 0, err
	}
	rolling, err := momentsOf(s.Transcript, "rolling")
	if err != nil {
		return 0, err
	}
	done, err := momentsOf(s.Transcript, ": done")
	if err != nil {
		return 0, err
	}
	return done[len(done)-1].Sub(rolling[0]), nil
}
