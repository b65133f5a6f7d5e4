package consensus

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// claim is an append that waits for a slot.
type claim struct {
	observer *demand
	after    uint64 // the index up to which the observer has the log
	granted  chan struct{}
}

// takeSlot waits for a free slot. Meanwhile it calls keepAlive every quietLimit, and gives up if that fails.
func (f *feed) takeSlot(id raft.ServerID, after uint64, done <-chan struct{}, keepAlive func() error) (free func(), err error) {
	c := &claim{after: after, granted: make(chan struct{})}
	f.with(id, func(d *demand) {
		c.observer, f.queue = d, append(f.queue, c)
		f.grant()
	})
	release := sync.OnceFunc(func() { f.release(c) })
	for tick := time.Tick(quietLimit); err == nil; {
		select {
		case <-c.granted:
			expiry := time.AfterFunc(rpcTimeout, release)
			return func() { expiry.Stop(); release() }, nil
		case <-tick:
			err = keepAlive()
		case <-done:
			err = raft.ErrRaftShutdown
		}
	}
	release()
	return nil, err
}

// release withdraws a claim, or frees its slot.
func (f *feed) release(c *claim) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i := slices.Index(f.queue, c); i >= 0 {
		f.queue = slices.Delete(f.queue, i, i+1)
		return
	}
	f.taken--
	f.grant()
}

// grant gives a free slot to the claim that precedes all others. The caller holds mu.
func (f *feed) grant() {
	if f.taken == bulkSlots || len(f.queue) == 0 {
		return
	}
	first := 0
	for i, c := range f.queue {
		if c.precedes(f.queue[first]) {
			first = i
		}
	}
	close(f.queue[first].granted)
	f.taken, f.queue = f.taken+1, slices.Delete(f.queue, first, first+1)
}

// precedes prefers an observer that somebody waits for, and then the one that is furthest ahead. Observers thus finish
// one after another. With equal shares, all would lag until the end, and then verify their copies at the same moment.
func (c *claim) precedes(other *claim) bool {
	if urgent := c.observer.urgent(); urgent != other.observer.urgent() {
		return urgent
	}
	return c.after > other.after
}
