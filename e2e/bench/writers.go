package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// writePace is the interval between a writer's requests during a rollout.
const writePace = 5 * time.Millisecond

// writers are raw clients that keep their connections and only write. They never retry.
type writers struct {
	each []*writer
	stop context.CancelFunc
	done sync.WaitGroup
}

// writer records when each write was acknowledged. The client's goroutine owns acked until Stop.
type writer struct {
	lab.Client
	acked []time.Time
}

// startWriters starts one writer per member.
func startWriters(ctx context.Context, c *lab.Cluster, pace time.Duration) (*writers, error) {
	return spreadWriters(ctx, c, len(c.Members), pace)
}

// spreadWriters starts count writers, spread evenly over the members. Pace 0 is full speed.
func spreadWriters(ctx context.Context, c *lab.Cluster, count int, pace time.Duration) (*writers, error) {
	ws := &writers{}
	for i, m := range c.Members {
		profile := fmt.Sprintf("bench-%s-%d", m.Name, time.Now().UnixNano()) // unique across calls
		if err := c.CreateProfile(ctx, m, profile); err != nil {
			return nil, err
		}
		for n := i; n < count; n += len(c.Members) {
			w := newWriter(c, m, "/api/v3/profiles/"+profile+"/params/count")
			w.Pace = pace
			ws.each = append(ws.each, w)
		}
	}
	running, stop := context.WithCancel(ctx)
	ws.stop = stop
	for _, w := range ws.each {
		ws.done.Go(func() { w.Run(running) })
	}
	return ws, nil
}

func newWriter(c *lab.Cluster, m *lab.Member, path string) *writer {
	w := &writer{}
	w.Client = lab.Client{Name: m.Name, Addr: m.API, CA: c.CA,
		Next: func(n int) lab.Request { return lab.Text("POST", path, c.Auth, fmt.Sprint(n)) },
		Accept: func(_ int, a lab.Answer) error {
			if a.Status != http.StatusOK && a.Status != http.StatusCreated {
				return fmt.Errorf("answer %d: %.300s", a.Status, a.Body)
			}
			w.acked = append(w.acked, time.Now())
			return nil
		}}
	return w
}

// Stop ends the writers and returns their results.
func (ws *writers) Stop() (all lab.Tallies) {
	ws.stop()
	ws.done.Wait()
	for _, w := range ws.each {
		all = append(all, w.Tally())
	}
	return all
}

// stall returns the longest time between from and to without an acknowledged write, for the whole cluster and
// for the worst single writer. Call it after Stop.
func (ws *writers) stall(from, to time.Time) (cluster, worst time.Duration) {
	var all []time.Time
	for _, w := range ws.each {
		all = append(all, w.acked...)
		worst = max(worst, longestGap(w.acked, from, to))
	}
	slices.SortFunc(all, time.Time.Compare)
	return longestGap(all, from, to), worst
}

// longestGap returns the longest interval between sorted moments, counting from and to as moments.
func longestGap(moments []time.Time, from, to time.Time) (gap time.Duration) {
	last := from
	for _, at := range moments {
		if at.Before(from) || at.After(to) {
			continue
		}
		gap, last = max(gap, at.Sub(last)), at
	}
	return max(gap, to.Sub(last))
}
