package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// empty is a service whose commands all return immediately.
var empty = lab.ShellService{Name: "empty", Fields: `start: "true"
stop: "true"
healthy: "true"
leader: test "$THESEUS_MEMBER" = n1
safe-to-stop: "true"
drain: "true"
undrain: "true"
`}

// withService runs do on a cluster whose hosts have adopted version 1.0.0 of a service.
func (b *bench) withService(ctx context.Context, s lab.ShellService, size int, do func(*lab.Cluster) error) error {
	return b.withPlan(ctx, lab.Plan{Size: size, Voters: members, Prepare: lab.WithServices}, func(c *lab.Cluster) error {
		if err := s.Adopt(ctx, c); err != nil {
			return err
		}
		return do(c)
	})
}

// turn measures Theseus's own share of a host's turn, with a service whose commands do nothing.
func turn(ctx context.Context, b *bench) error {
	return b.withService(ctx, empty, members, func(c *lab.Cluster) error {
		var turns []time.Duration
		for round := range serviceRounds {
			file, err := empty.Build(ctx, c, fmt.Sprint("1.0.", round+1))
			if err != nil {
				return err
			}
			took, err := timeTurns(ctx, c, file)
			if err != nil {
				return err
			}
			turns = append(turns, took/members)
		}
		t := table{title: fmt.Sprintf("a service whose commands do nothing, median of %d upgrades", serviceRounds)}
		t.aim("one host's turn, including host selection", "%.0f ms", median(turns, millis), 300)
		t.print(b)
		return nil
	})
}

// fileSize is the size of each file in a large tree.
const fileSize = 21 << 10

// writeTree writes random bytes to every nth file in the service's source directory.
func writeTree(c *lab.Cluster, files, nth, size int) error {
	for i := 0; i < files; i += nth {
		dir, content := fmt.Sprint(c.Members[0].Dir, "/dist/", i/500), make([]byte, size)
		rand.Read(content)
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(fmt.Sprint(dir, "/", i), content, 0o644)); err != nil {
			return err
		}
	}
	return nil
}

// tree compares a member's memory in upgrades to a small and to a large tree.
func tree(ctx context.Context, b *bench) error {
	t := table{title: "one member stages, unpacks and switches to a tree"}
	for _, files := range []int{5000, 50000} {
		err := b.withService(ctx, empty, 1, func(c *lab.Cluster) error {
			if err := writeTree(c, files, 1, fileSize); err != nil {
				return err
			}
			file, err := empty.Build(ctx, c, "1.0.1")
			if err != nil {
				return err
			}
			meters, err := startMeters(ctx, c)
			if err != nil {
				return err
			}
			began := time.Now()
			_, err = timeTurns(ctx, c, file)
			uses, err := stopMeters(meters, err)
			if err == nil {
				t.aim(fmt.Sprintf("peak memory, %d files, %d MiB (%.0f s)", files, files*fileSize/mib, time.Since(began).Seconds()), "%.0f MiB", float64(uses[0].peak)/mib, 160)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	t.print(b)
	return nil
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
