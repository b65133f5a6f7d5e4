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
	what        string
	viaFollower bool // send to a follower, not the leader
	reads       bool // linearizable reads, not writes
	clients     int

	theseusResult, etcdResult burstResult
}

func workloads() []*workload {
	return []*workload{
		{what: "writes through the leader", clients: 1},
		{what: "writes through a follower", clients: 1, viaFollower: true},
		{what: "writes through the leader", clients: 8},
		{what: "writes through the leader", clients: maxClients},
		{what: "linearizable reads through the leader", clients: 8, reads: true},
		{what: "linearizable reads through the leader", clients: maxClients, reads: true},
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
		for i := range maxClients {
			if err := c.CreateProfile(ctx, leader, trafficProfile(i)); err != nil {
				return err
			}
		}
		all := workloads()
		for range trafficRounds {
			for _, d := range all {
				at := leader
				if d.viaFollower {
					at = followers[0]
				}
				v := burst{addr: at.API, clients: d.clients, next: d.next(c.Auth)}
				if err := errors.Join(v.fire(ctx, c, peerTime, &d.theseusResult), other.ask(ctx, d)); err != nil {
					return fmt.Errorf("%s: %w", d.what, err)
				}
			}
		}
		t := table{title: fmt.Sprintf("three members compared with three of etcd %s, medians of %d alternating rounds", other.version, trafficRounds)}
		for _, d := range all {
			t.add(fmt.Sprintf("%s, %d at a time", d.what, d.clients), "%.0f a second, %.2f ms", d.theseusResult.rate(), d.theseusResult.latency())
			t.add("  etcd", "%.0f a second, %.2f ms", d.etcdResult.rate(), d.etcdResult.latency())
			t.add("  times etcd", "%.2f", d.theseusResult.rate()/d.etcdResult.rate())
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
