package patch

import (
	"maps"
	"time"
)

// Clock is the state of one run's watch over a first host. It runs only while that host is known to be healthy.
type Clock struct {
	Passed  time.Duration `json:"passed,omitempty"`
	Bake    time.Duration `json:"bake,omitempty"`    // the run's option
	Crashes int           `json:"crashes,omitempty"` // each has set Passed back to zero
	// Lag is how much more than Passed may have passed. A version that arrives now counts from the sum.
	Lag   time.Duration `json:"lag,omitempty"`
	Ended bool          `json:"ended,omitempty"` // it has ended without a fault, so its time is final
}

// Clocks holds the clocks by the runs' IDs. The clock of a bake that has failed is missing.
type Clocks map[string]Clock

// Batch is the healthy time of the versions that a host began to run together.
type Batch struct {
	Settled time.Duration `json:"settled,omitempty"` // from the clocks that have ended
	// Offsets holds the difference between the batch's time and each open clock. Clocks that run side by side thus do not add up.
	Offsets map[string]time.Duration `json:"offsets,omitempty"`
}

func (h *Proof) healthy(batch int) time.Duration {
	b := h.Batches[batch]
	healthy := b.Settled
	for id, offset := range b.Offsets {
		healthy = max(healthy, offset+h.Clocks[id].Passed)
	}
	return healthy
}

// dropFailed takes back the time of the clocks that have failed or begun again. A version that had not finished such a bake
// before begins again from zero.
func (h *Proof) dropFailed(now Clocks) {
	for id, old := range h.Clocks {
		c, exists := now[id]
		if exists && c.Crashes == old.Crashes {
			continue
		}
		h.Clocks[id] = Clock{Bake: old.Bake, Crashes: c.Crashes}
		for n, b := range h.Batches {
			if _, joined := b.Offsets[id]; !joined {
				continue
			}
			if b.Settled < old.Bake {
				b.Settled = 0
			}
			b.Offsets[id] = b.Settled
			h.Batches[n] = b
		}
	}
}

// Advance gives the installed versions the time that has passed on the clocks.
func (h *Proof) Advance(now Clocks) {
	h.dropFailed(now)
	for n, b := range h.Batches {
		h.Batches[n] = b.advanced(now)
	}
	h.Clocks = maps.Clone(now)
	maps.DeleteFunc(h.Clocks, func(_ string, c Clock) bool { return c.Ended })
}

func (b Batch) advanced(now Clocks) Batch {
	next := Batch{Settled: b.Settled, Offsets: map[string]time.Duration{}}
	for id, offset := range b.Offsets {
		if c := now[id]; c.Ended {
			next.Settled = max(next.Settled, offset+c.Passed)
		}
	}
	for id, c := range now {
		offset, joined := b.Offsets[id]
		if !joined {
			offset = next.Settled - c.Passed - c.Lag
		}
		if !c.Ended {
			next.Offsets[id] = offset
		}
	}
	return next
}

// Baked returns, by binary, the installed versions that have had a whole bake on clocks that have ended.
func (h *Proof) Baked(bake time.Duration) map[string]string {
	versions := map[string]string{}
	for name, p := range h.Packages {
		if h.Batches[p.Batch].Settled >= max(bake, LeastBake) {
			versions[name] = p.Version
		}
	}
	return versions
}
