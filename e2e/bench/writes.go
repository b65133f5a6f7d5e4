package main

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// Many short rounds let both sides see the same changes of the machine's speed.
const (
	writeTime   = 250 * time.Millisecond
	writeRounds = 20
)

const maxClients = 64

// writeLoad is one number of clients, with its results on both sides.
type writeLoad struct {
	clients        int
	build, release burstResult
}

// writes compares the throughput of writes with the last release's. Both clusters run throughout, and take turns.
func writes(ctx context.Context, b *bench) error {
	bin, err := b.released(ctx)
	if err != nil {
		return err
	}
	return b.with(ctx, members, func(build *lab.Cluster) error {
		return b.withPlan(ctx, lab.Plan{Size: members, Bin: bin}, func(release *lab.Cluster) error {
			loads, err := compareWrites(ctx, build, release)
			if err != nil {
				return err
			}
			printWrites(b, loads)
			return nil
		})
	})
}

func compareWrites(ctx context.Context, buildCluster, releaseCluster *lab.Cluster) ([]*writeLoad, error) {
	build, err := newWriteSide(ctx, buildCluster)
	if err != nil {
		return nil, err
	}
	release, err := newWriteSide(ctx, releaseCluster)
	if err != nil {
		return nil, err
	}
	loads := []*writeLoad{{clients: 1}, {clients: 8}, {clients: maxClients}}
	for round := range writeRounds {
		for _, l := range loads {
			sides, results := [2]writeSide{build, release}, [2]*burstResult{&l.build, &l.release}
			for turn := range 2 {
				i := (round + turn) % 2 // each side goes first in every other round
				if err := sides[i].fire(ctx, l.clients, results[i]); err != nil {
					return nil, err
				}
			}
		}
	}
	return loads, nil
}

// writeSide is a cluster that has a profile for each client.
type writeSide struct {
	cluster *lab.Cluster
	burst   burst // through its leader
}

func newWriteSide(ctx context.Context, c *lab.Cluster) (writeSide, error) {
	leader, err := c.Leader(ctx, c.Members[0])
	if err != nil {
		return writeSide{}, err
	}
	for i := range maxClients {
		if err := c.CreateProfile(ctx, leader, trafficProfile(i)); err != nil {
			return writeSide{}, err
		}
	}
	s := writeSide{cluster: c, burst: burst{addr: leader.API, next: writing(c.Auth)}}
	for _, m := range c.Members {
		p, _ := m.Daemon()
		s.burst.processes = append(s.burst.processes, p)
	}
	return s, nil
}

func (s writeSide) fire(ctx context.Context, clients int, result *burstResult) error {
	s.burst.clients = clients
	return s.burst.fire(ctx, s.cluster, writeTime, result)
}

// ratio returns the median over the rounds of this build's throughput divided by the release's.
func (l *writeLoad) ratio() float64 {
	var ratios []float64
	for round, rate := range l.build.rates {
		ratios = append(ratios, rate/l.release.rates[round])
	}
	return median(ratios, func(r float64) float64 { return r })
}

func printWrites(b *bench, loads []*writeLoad) {
	const figures = "%.0f a second, %.2f ms, %.0f µs of CPU per write"
	t := table{title: fmt.Sprintf("writes through the leader of three, medians of %d alternating rounds", writeRounds)}
	for _, l := range loads {
		t.add(fmt.Sprintf("%d at a time", l.clients), figures, l.build.rate(), l.build.latency(), l.build.cost())
		t.add("  "+lastRelease.Name(), figures, l.release.rate(), l.release.latency(), l.release.cost())
		t.atLeast("  throughput, ratio to "+lastRelease.Name(), "%.2f", l.ratio(), 0.95)
	}
	t.print(b)
}

func writing(auth string) func(client, n int) lab.Request {
	return func(client, n int) lab.Request {
		return lab.Text("POST", fmt.Sprintf("/api/v3/profiles/%s/params/count", trafficProfile(client)), auth, fmt.Sprint(n))
	}
}

func trafficProfile(client int) string { return fmt.Sprintf("traffic-%d", client) }
