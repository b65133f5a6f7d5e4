package graceful

import (
	"log/slog"
	"net/netip"
	"sync"
	"time"
)

const (
	tallyEvery        = time.Minute
	maxTallyAddresses = 1024 // distinct addresses counted
)

// tally rate-limits a log message about clients. It logs the first event immediately, and then one summary
// per minute.
type tally struct {
	log     *slog.Logger
	message string

	mu          sync.Mutex // guards the fields below
	throttled   bool       // a line was logged within the last minute
	count       int        // events since that line
	first, last time.Time
	from        map[netip.Prefix]int
}

// note counts one event.
func (t *tally) note(from netip.Prefix, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.count == 0 {
		t.first, t.from = at, map[netip.Prefix]int{}
	}
	t.count, t.last = t.count+1, at
	if _, known := t.from[from]; known || len(t.from) < maxTallyAddresses {
		t.from[from]++
	}
	if !t.throttled {
		t.flush()
	}
}

// flush logs the counted events, if any, and schedules the next flush. The caller holds mu.
func (t *tally) flush() {
	if t.throttled = t.count > 0; !t.throttled {
		return
	}
	var most netip.Prefix
	for network, n := range t.from {
		if n > t.from[most] {
			most = network
		}
	}
	t.log.Warn(t.message, "count", t.count, "first", t.first.UTC(), "last", t.last.UTC(), "addresses", len(t.from), "most-from", most)
	t.count = 0
	time.AfterFunc(tallyEvery, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.flush()
	})
}
