package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const peerTime = time.Second

// workload is a full-speed workload on one member, and its results for Theseus and etcd.
type workload struct {
	what    string
	follows bool // send to a follower, not the leader
	reads   bool // linearizable reads, not writes
	clients int

	here, there burstResult
}

func demands() []*workload {
	return []*workload{
		{what: "writes through the leader", clients: 1},
		{what: "writes through a follower", clients: 1, follows: true},
		{what: "writes through the leader", clients: 8},
		{what: "writes through the leader", clients: mostClients},
		{what: "linearizable reads through the leader", clients: 8, reads: true},
		{what: "linearizable reads through the leader", clients: mostClients, reads: true},
	}
}

// etcd compares writes and linearizable reads with an etcd cluster on the same machine, in alternating
// rounds. The first build of etcd takes minutes.
func etcd(ctx context.Context, b *bench) (err error) {
	other, err := startPeers(ctx, b.dir)
	defer func() { err = errors.Join(err, other.stop()) }()
	if err != nil {
		return err
	}
	return b.with(ctx, members, func(c *lab.Cluster) error {
		leader, err := c.Leader(ctx, c.Members[0])
		if err != nil {
			return err
		}
		followers, err := c.Followers(ctx)
		if err != nil {
			return err
		}
		for i := range mostClients {
			if err := c.CreateProfile(ctx, leader, trafficProfile(i)); err != nil {
				return err
			}
		}
		all := demands()
		for range trafficRounds {
			for _, d := range all {
				at := leader
				if d.follows {
					at = followers[0]
				}
				v := burst{addr: at.API, clients: d.clients, next: d.next(c.Auth)}
				if err := errors.Join(v.fire(ctx, c, peerTime, &d.here), other.ask(ctx, d)); err != nil {
					return fmt.Errorf("%s: %w", d.what, err)
				}
			}
		}
		t := table{title: fmt.Sprintf("three members beside three of etcd %s, medians of %d rounds in turns", other.version, trafficRounds)}
		for _, d := range all {
			t.add(fmt.Sprintf("%s, %d at a time", d.what, d.clients), "%.0f a second, %.2f ms", d.here.rate(), d.here.latency())
			t.add("  etcd", "%.0f a second, %.2f ms", d.there.rate(), d.there.latency())
			t.add("  times etcd", "%.2f", d.here.rate()/d.there.rate())
		}
		t.print(b)
		return nil
	})
}

func (d *workload) next(auth string) func(client, n int) lab.Request {
	if d.reads {
		return reading("?consistent=true")(auth)
	}
	return writing(auth)
}
