package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
)

// ringSize is how many params a writer cycles through. At the end each must hold its last acknowledged value.
const ringSize = 16

// Load is a set of raw clients on every member of a cluster.
type Load struct {
	cluster *Cluster
	clients []*loadClient

	stop context.CancelFunc
	done sync.WaitGroup
}

// loadClient is a client that reads and writes its own profile, and records acknowledged values. Its goroutine
// owns them until the load ends.
type loadClient struct {
	Client
	profile string
	every   int           // 1: every request is a write; 2: every second one
	acked   [ringSize]int // the last acknowledged value of each param; 0: none
	sent    [ringSize]int // the last value sent
}

// StartLoad starts two clients per member: one reuses its connection, the other opens one per request. Both
// alternate reads and writes, at intervals of pace.
func (c *Cluster) StartLoad(ctx context.Context, pace time.Duration) (*Load, error) {
	l := &Load{cluster: c}
	for _, m := range c.Members {
		l.add(m, "keep-alive", pace, 2)
		l.add(m, "new-connection", pace, 2).Fresh = true
	}
	return l, l.start(ctx)
}

// StartWriters starts one client on every member that keeps its connection and
// only writes.
func (c *Cluster) StartWriters(ctx context.Context, pace time.Duration) (*Load, error) {
	l := &Load{cluster: c}
	for _, m := range c.Members {
		l.add(m, "writing", pace, 1)
	}
	return l, l.start(ctx)
}

// StartTolerantLoad starts one keep-alive client per member, which alternates reads and writes. A write does
// not count as failed if tolerated accepts its response.
func (c *Cluster) StartTolerantLoad(ctx context.Context, pace time.Duration, tolerated func(Answer) bool) (*Load, error) {
	l := &Load{cluster: c}
	for _, m := range c.Members {
		client := l.add(m, "tolerant", pace, 2)
		accept := client.Accept
		client.Accept = func(n int, a Answer) error {
			if client.Writes(n) && tolerated(a) {
				return nil
			}
			return accept(n, a)
		}
	}
	return l, l.start(ctx)
}

func (l *Load) add(m *Member, kind string, pace time.Duration, every int) *Client {
	t := &loadClient{profile: "load-" + m.Name + "-" + kind, every: every}
	t.Client = Client{Name: m.Name + " " + kind, Addr: m.API, CA: l.cluster.CA, Pace: pace,
		Next: t.next(l.cluster.Auth), Writes: t.writes, Accept: t.accept}
	l.clients = append(l.clients, t)
	return &t.Client
}

// start creates the profiles and lets the clients run.
func (l *Load) start(ctx context.Context) error {
	for i, t := range l.clients {
		m := l.cluster.Members[i%len(l.cluster.Members)]
		if err := l.cluster.CreateProfile(ctx, m, t.profile); err != nil {
			return err
		}
	}
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	l.stop = stop
	for _, t := range l.clients {
		l.done.Go(func() { t.Run(running) })
	}
	return nil
}

func (t *loadClient) writes(n int) bool { return n%t.every == 0 }

// slot returns the index of the param that request n writes.
func (t *loadClient) slot(n int) int { return n / t.every % ringSize }

func (t *loadClient) next(auth string) func(int) Request {
	path := "/api/v3/profiles/" + t.profile
	return func(n int) Request {
		if !t.writes(n) {
			return Request{Method: "GET", Path: path, Auth: auth}
		}
		t.sent[t.slot(n)] = n + 1
		return Text("POST", fmt.Sprintf("%s/params/p%d", path, t.slot(n)), auth, fmt.Sprint(n+1))
	}
}

func (t *loadClient) accept(n int, a Answer) error {
	switch {
	case t.writes(n) && (a.Status == http.StatusOK || a.Status == http.StatusCreated):
		t.acked[t.slot(n)] = n + 1
		return nil
	case a.Status != http.StatusOK:
		return a.Unexpected()
	}
	var p model.Profile
	if err := json.Unmarshal(a.Body, &p); err != nil || p.Name != t.profile {
		return fmt.Errorf("not the profile %s: %s", t.profile, a.Body)
	}
	return nil
}

// Stop ends the load, waits for requests in flight, and returns the results.
func (l *Load) Stop() Tallies {
	l.stop()
	l.done.Wait()
	return l.Tallies()
}

// Tallies returns the results so far.
func (l *Load) Tallies() Tallies {
	var all Tallies
	for _, t := range l.clients {
		all = append(all, t.Tally())
	}
	return all
}

// Lost returns an error if consistent reads through m show that an acknowledged write is missing. Call it
// after Stop.
func (l *Load) Lost(ctx context.Context, m *Member) error {
	var errs []error
	for _, t := range l.clients {
		var params map[string]int
		path := "/api/v3/profiles/" + t.profile + "/params?consistent=true"
		if err := l.cluster.Get(ctx, m, path, &params); err != nil {
			errs = append(errs, err)
			continue
		}
		errs = append(errs, t.lost(params))
	}
	return errors.Join(errs...)
}

func (t *loadClient) lost(params map[string]int) error {
	var errs []error
	for i, acked := range t.acked {
		// A write that was sent and not acknowledged may have been applied.
		if got := params[fmt.Sprintf("p%d", i)]; got != acked && got != t.sent[i] {
			errs = append(errs, fmt.Errorf("profile %s, param p%d: %d was acknowledged, but the value is %d", t.profile, i, acked, got))
		}
	}
	return errors.Join(errs...)
}
