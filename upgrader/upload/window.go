package upload

import (
	"sync"
	"time"
)

const (
	chunksInFlight = 8 // of 512 KiB: 4 MiB; more is no faster, and everybody else's writes queue behind it
	// slowChunk is the time for one chunk beyond which fewer are sent at once. On a slow link they
	// would share it until each misses its deadline, and other writes would miss theirs.
	slowChunk = 2 * time.Second
)

// window limits the chunks in flight to what the links carry. It begins with one.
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

// take waits for a place, which the chunks in flight free by their deadline.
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
