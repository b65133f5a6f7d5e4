package drive

import (
	"testing"
	"time"
)

func TestSchedule_Frequency(t *testing.T) {
	const seconds = uint64(time.Second)
	for _, one := range []struct {
		name     string
		entries  func(elapsed time.Duration) uint64 // total log entries by then
		took     time.Duration
		differ   bool
		min, max int // comparisons within ten hours
	}{
		{"idle", func(time.Duration) uint64 { return 7 }, time.Second, false, 10, 11},
		{"idle, and they differ", func(time.Duration) uint64 { return 7 }, time.Second, true, 119, 121},
		{"one write an hour", func(d time.Duration) uint64 { return 7 + uint64(d/time.Hour) }, time.Second, false, 10, 12},
		{"a thousand a second", func(d time.Duration) uint64 { return uint64(d) / seconds * 1000 }, time.Second, false, 100, 120},
		{"large records", func(d time.Duration) uint64 { return uint64(d) / seconds * 1000 }, time.Minute, false, 20, 30},
	} {
		t.Run(one.name, func(t *testing.T) {
			var p schedule
			start, comparisons := time.Now(), 0
			for d := time.Duration(0); d < 10*time.Hour; d += pollInterval {
				index, due := p.due(one.entries(d), start.Add(d))
				if !due {
					continue
				}
				if reached := one.entries(d + 5*time.Second); index < one.entries(d) || index > reached {
					t.Fatalf("after %s: to be compared at %d, which is not between %d and %d", d, index, one.entries(d), reached)
				}
				comparisons++
				p.done(index, start.Add(d), one.took, one.differ)
			}
			if comparisons < one.min || comparisons > one.max {
				t.Errorf("%d comparisons", comparisons)
			}
		})
	}
	var p schedule
	now := time.Now()
	p.due(7, now)
	if _, due := p.due(7, now.Add(pollInterval)); !due || 2*pollInterval > time.Minute {
		t.Error("a change is not compared within a minute of quiet")
	}
}
