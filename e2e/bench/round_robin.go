package main

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// roundRobin writes five times a second, each time through the next member and on a new connection. It never retries,
// and a slow write does not delay the next.
type roundRobin struct {
	mu       sync.Mutex
	sent     int
	slowest  time.Duration
	failures []lab.Failure
}

func (r *roundRobin) start(ctx context.Context, c *lab.Cluster) (stop func(), err error) {
	if err := c.CreateProfile(ctx, c.Members[0], "fleet"); err != nil {
		return nil, err
	}
	sending, cancel := context.WithCancel(ctx)
	var open sync.WaitGroup
	open.Go(func() {
		for n := 0; sleep.For(sending, 200*time.Millisecond); n++ {
			open.Go(func() { r.write(ctx, c, c.Members[n%len(c.Members)]) })
		}
	})
	return func() {
		cancel()
		open.Wait()
	}, nil
}

func (r *roundRobin) write(ctx context.Context, c *lab.Cluster, m *lab.Member) {
	ctx, cancel := context.WithTimeout(ctx, lab.RequestLimit)
	defer cancel()
	began := time.Now()
	err := writeThrough(ctx, c, m)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent++
	r.slowest = max(r.slowest, time.Since(began))
	if err != nil {
		r.failures = append(r.failures, lab.Failure{At: began, Client: m.Name, What: fmt.Sprintf("%.200s", err)})
	}
}

func writeThrough(ctx context.Context, c *lab.Cluster, m *lab.Member) error {
	a, err := c.Do(ctx, m, lab.Text("POST", "/api/v3/profiles/fleet/params/at", "", fmt.Sprint(time.Now().UnixMilli())))
	if err == nil && a.Status != http.StatusOK && a.Status != http.StatusCreated {
		err = a.Problem()
	}
	return err
}
