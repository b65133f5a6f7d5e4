package stage

import (
	"sync"
	"time"
)

const (
	chunksInFlight = 8 // each chunk is 512 KiB; more in flight is no faster, and delays other writes
	// slowChunk is the time per chunk above which the window shrinks. On a slow link, parallel
	// chunks would all miss their deadlines, and so would other writes.
	slowChunk = 2 * time.Second
)

// window adapts the number of chunks in flight to the links' speed. It starts at one.
type window struct {
	mu          sync.Mutex
	freed       sync.Cond
	size, taken int
}

func newWindow() *window {
	w := &window{size: 1}
	w.freed.L = &w.mu
	return w
}

// take waits for a free slot. The wait is bounded by the deadlines of the chunks in flight.
func (w *window) take() (free func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.taken >= w.size {
		w.freed.Wait()
	}
	w.taken++
	began := time.Now()
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.taken--
		if time.Since(began) < slowChunk {
			w.size = min(w.size+1, chunksInFlight)
		} else {
			w.size = max(w.size/2, 1)
		}
		w.freed.Signal()
	}
}
