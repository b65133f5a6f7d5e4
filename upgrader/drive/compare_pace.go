package drive

import "time"

const (
	pollInterval = 30 * time.Second // between checks whether a comparison is due
	busyInterval = 5 * time.Minute  // while the records keep changing, or after they differed
	idleInterval = time.Hour        // while they do not change
	compareShare = 20               // comparisons use at most 1/compareShare of the time
)

// schedule decides when to compare: once the records have changed and settled, after busyInterval of
// continuous changes, or after idleInterval.
type schedule struct {
	seen     uint64    // index at the last poll
	changing time.Time // first poll that saw a change since the last comparison
	compared uint64
	at       time.Time // time of the last comparison
	cooldown time.Duration
	again    bool // repeat after busyInterval even without changes
}

// due reports whether to compare now, and at which index. During writes it picks an index that no member has
// reached yet.
func (p *schedule) due(applied uint64, now time.Time) (index uint64, due bool) {
	added := applied - p.seen
	p.seen = applied
	switch since := now.Sub(p.at); {
	case since < p.cooldown:
		return 0, false
	case applied == p.compared:
		return applied, since >= idleInterval || p.again && since >= busyInterval
	case added == 0:
		return applied, true
	case p.changing.IsZero():
		p.changing = now
	}
	inSeconds := added/uint64(pollInterval/(3*time.Second)) + 1
	return applied + inSeconds, now.Sub(p.changing) >= busyInterval
}

// done records a comparison that began at now. again requests an early repeat even without changes.
func (p *schedule) done(index uint64, now time.Time, took time.Duration, again bool) {
	p.compared, p.at, p.cooldown, p.changing, p.again = index, now, compareShare*took, time.Time{}, again
}
