package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// sampleEvery is the interval between two samples of the memory.
const sampleEvery = 10 * time.Millisecond

// meter records a member's resource usage until Stop.
type meter struct {
	process lab.Process
	cpu     int64

	stop context.CancelFunc
	done sync.WaitGroup
	peak int64 // highest RssAnon in KiB; owned by the sampler until done
	err  error
}

// usage is a process's resource usage.
type usage struct {
	cpu  time.Duration
	peak int64 // bytes of anonymous memory
}

// startMeters puts a meter on every member.
func startMeters(ctx context.Context, c *lab.Cluster) (all []*meter, err error) {
	for _, m := range c.Members {
		t, err := startMeter(ctx, m)
		if err != nil {
			_, err = stopMeters(all, err)
			return nil, err
		}
		all = append(all, t)
	}
	return all, nil
}

// stopMeters stops all meters and returns their results, or err if it is not nil.
func stopMeters(all []*meter, err error) (uses []usage, _ error) {
	for _, t := range all {
		u, stopErr := t.Stop()
		err = errors.Join(err, stopErr)
		uses = append(uses, u)
	}
	return uses, err
}

func startMeter(ctx context.Context, m *lab.Member) (*meter, error) {
	p, runs := m.Daemon()
	if !runs {
		return nil, fmt.Errorf("%s is not running", m.Name)
	}
	t := &meter{process: p}
	var err error
	if t.cpu, err = p.CPU(); err != nil {
		return nil, err
	}
	ctx, t.stop = context.WithCancel(ctx)
	t.done.Go(func() { t.sample(ctx) })
	return t, nil
}

func (t *meter) sample(ctx context.Context) {
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	for { // only the last sample's error counts, because a sample can fail during an exec
		var now int64
		if now, t.err = t.anon(); now > t.peak {
			t.peak = now
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (t *meter) anon() (kib int64, err error) {
	text, err := t.process.Status("RssAnon")
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSuffix(text, " kB"), 10, 64)
}

func (t *meter) Stop() (u usage, err error) {
	t.stop()
	t.done.Wait()
	if t.err != nil {
		return u, t.err
	}
	cpu, err := t.process.CPU()
	if err != nil {
		return u, err
	}
	const tick = 10 * time.Millisecond // USER_HZ is 100 on every Linux that Go runs on
	return usage{cpu: time.Duration(cpu-t.cpu) * tick, peak: t.peak << 10}, nil
}
