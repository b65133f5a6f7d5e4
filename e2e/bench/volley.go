package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// burst is a set of clients that send requests to one server at full speed.
type burst struct {
	addr      string
	clients   int
	next      func(client, n int) lab.Request
	processes []lab.Process // their CPU time is measured
}

// burstResult accumulates the results of one kind of burst.
type burstResult struct {
	rates []float64 // responses per second, for each round
	took  []time.Duration
	cpu   int64 // clock ticks of all processes
}

// fire opens the connections, sends for the given time, and adds the results to t.
func (v burst) fire(ctx context.Context, c *lab.Cluster, long time.Duration, t *burstResult) error {
	conns := make([]*lab.Conn, v.clients)
	for i := range conns {
		var err error
		if conns[i], err = lab.Dial(ctx, v.addr, c.CA); err != nil {
			return err
		}
		defer conns[i].Close()
		if _, err := v.once(ctx, conns[i], v.next(i, 0)); err != nil { // the first request looks up the login
			return err
		}
	}
	cpu, err := totalTicks(v.processes)
	if err != nil {
		return err
	}
	start := time.Now()
	end := start.Add(long)
	took, failed := make([][]time.Duration, v.clients), make([]error, v.clients)
	var done sync.WaitGroup
	for i, conn := range conns {
		done.Go(func() {
			for n := 1; failed[i] == nil && time.Now().Before(end); n++ {
				var one time.Duration
				one, failed[i] = v.once(ctx, conn, v.next(i, n))
				took[i] = append(took[i], one)
			}
		})
	}
	done.Wait()
	all, err := time.Since(start), errors.Join(failed...)
	if err != nil {
		return err
	}
	cpuAfter, err := totalTicks(v.processes)
	answers := 0
	for _, each := range took {
		answers += len(each)
		t.took = append(t.took, each...)
	}
	t.rates = append(t.rates, float64(answers)/all.Seconds())
	t.cpu += cpuAfter - cpu
	return err
}

func (v burst) once(ctx context.Context, conn *lab.Conn, r lab.Request) (time.Duration, error) {
	start := time.Now()
	a, err := conn.Do(ctx, r)
	if err == nil && a.Status != http.StatusOK && a.Status != http.StatusCreated {
		err = fmt.Errorf("%s %s at %s: answer %d: %.300s", r.Method, r.Path, v.addr, a.Status, a.Body)
	}
	return time.Since(start), err
}

// totalTicks returns the CPU time of processes in clock ticks.
func totalTicks(processes []lab.Process) (sum int64, err error) {
	for _, p := range processes {
		ticks, err := p.CPU()
		if err != nil {
			return 0, err
		}
		sum += ticks
	}
	return sum, nil
}

func (t *burstResult) rate() float64 { return median(t.rates, func(r float64) float64 { return r }) }

func (t *burstResult) latency() float64 { return median(t.took, millis) }

// cost returns the CPU time per response in microseconds.
func (t *burstResult) cost() float64 { return float64(t.cpu) * 10_000 / float64(len(t.took)) }
