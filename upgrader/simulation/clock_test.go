package simulation

import (
	"context"
	"sync"
	"time"
)

// Goroutine order must not matter, so no two goroutines act at the same instant. Each member's loop has its
// own offset in a tick, and each call into the world first waits for an instant of its own. Those waits are
// far shorter than the offsets, so adding or removing a call does not reorder decisions.
const (
	tick   = 250 * time.Millisecond
	offset = 29 * time.Millisecond // between the loops of two members
)

// A lane distinguishes the calls that one member can begin at the same instant.
type lane int

const (
	laneLoop lane = iota
	lanePropose
	laneList
	laneService                   // plus the service's index
	laneSystem  = laneCall + 7    // leaves room for calls to seven members
	laneCall    = laneService + 2 // plus the called member's index
	lanes       = laneCall + 8
)

type clock struct {
	mu    sync.Mutex
	taken map[int64]ticket // keyed by wake-up time
}

type ticket struct {
	arrived int64
	lane    lane
}

// pause sleeps until an unused instant. Calls with equal tickets have no order, and wake together.
func (c *clock) pause(member int, l lane) {
	const width = 64 // nanoseconds between lanes
	t := ticket{time.Now().UnixNano(), lane(member)*lanes + l + 1}
	wake := t.arrived + int64(t.lane)*width
	c.mu.Lock()
	for c.taken[wake] != (ticket{}) && c.taken[wake] != t {
		wake++
	}
	c.taken[wake] = t
	c.mu.Unlock()
	time.Sleep(time.Duration(wake - t.arrived))
}

// untilTick returns the time until the next instant at the given offset within a tick.
func untilTick(shift time.Duration) time.Duration {
	return tick - time.Duration(time.Now().Add(-shift).UnixNano())%tick
}

// sleep reports whether d passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// forget frees the past instants.
func (c *clock) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.taken)
}
