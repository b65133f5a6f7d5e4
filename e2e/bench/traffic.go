package main

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	trafficTime   = 700 * time.Millisecond
	trafficRounds = 3
	maxClients    = 64
)

// trafficKind is one kind of traffic, through one member.
type trafficKind struct {
	what        string
	viaFollower bool // send to a follower, not the leader
	clients     int
	next        func(auth string) func(client, n int) lab.Request
	burstResult burstResult
}

func trafficKinds() (all []*trafficKind) {
	for _, clients := range []int{1, 8, maxClients} {
		all = append(all, &trafficKind{what: "writes through the leader", clients: clients, next: writing}, &trafficKind{what: "writes through a follower", viaFollower: true, clients: clients, next: writing})
	}
	for _, clients := range []int{8, maxClients} {
		all = append(all, &trafficKind{what: "local reads", clients: clients, next: reading("")},
			&trafficKind{what: "consistent reads through the leader", clients: clients, next: reading("?consistent=true")},
			&trafficKind{what: "consistent reads through a follower", viaFollower: true, clients: clients, next: reading("?consistent=true")})
	}
	return all
}

func writing(auth string) func(client, n int) lab.Request {
	return func(client, n int) lab.Request {
		return lab.Text("POST", fmt.Sprintf("/api/v3/profiles/%s/params/count", trafficProfile(client)), auth, fmt.Sprint(n))
	}
}

func reading(query string) func(auth string) func(client, n int) lab.Request {
	return func(auth string) func(client, n int) lab.Request {
		return func(int, int) lab.Request {
			return lab.Request{Method: "GET", Path: "/api/v3/profiles/" + trafficProfile(0) + query, Auth: auth}
		}
	}
}

func trafficProfile(client int) string { return fmt.Sprintf("traffic-%d", client) }

// syncRate returns how many small synced appends per second a file below dir sustains.
func syncRate(dir string, long time.Duration) (float64, error) {
	f, err := os.CreateTemp(dir, "syncs-")
	if err != nil {
		return 0, err
	}
	defer f.Close()
	start, n := time.Now(), 0
	for ; time.Since(start) < long; n++ {
		if _, err := f.Write(make([]byte, 100)); err != nil {
			return 0, err
		}
		if err := syscall.Fdatasync(int(f.Fd())); err != nil {
			return 0, err
		}
	}
	return float64(n) / time.Since(start).Seconds(), nil
}

// traffic compares replicated writes with synced appends to a file, and consistent reads with local reads.
func traffic(ctx context.Context, b *bench) error {
	return b.with(ctx, 3, func(c *lab.Cluster) error {
		leader, err := c.Leader(ctx, c.Members[0])
		if err != nil {
			return err
		}
		followers, err := c.Followers(ctx)
		if err != nil {
			return err
		}
		var processes []lab.Process
		for _, m := range c.Members {
			p, _ := m.Daemon()
			processes = append(processes, p)
		}
		for i := range maxClients {
			if err := c.CreateProfile(ctx, leader, trafficProfile(i)); err != nil {
				return err
			}
		}
		all := trafficKinds()
		var syncs []float64
		for range trafficRounds {
			bare, err := syncRate(b.dir, trafficTime)
			if err != nil {
				return err
			}
			syncs = append(syncs, bare)
			for _, w := range all {
				at := leader
				if w.viaFollower {
					at = followers[0]
				}
				v := burst{addr: at.API, clients: w.clients, next: w.next(c.Auth), processes: processes}
				if err := v.fire(ctx, c, trafficTime, &w.burstResult); err != nil {
					return err
				}
			}
		}
		t := table{title: fmt.Sprintf("writes and consistent reads, three members, medians of %d alternating rounds", trafficRounds)}
		t.add("a bare file: append 100 bytes and sync them", "%.0f a second", median(syncs, func(r float64) float64 { return r }))
		for _, w := range all {
			t.add(fmt.Sprintf("%s, %d at a time", w.what, w.clients), "%.0f a second, %.2f ms, %.0f µs of CPU and %.1f KiB written per request, all members together",
				w.burstResult.rate(), w.burstResult.latency(), w.burstResult.cost(), w.burstResult.written())
		}
		t.print(b)
		return nil
	})
}
