package nginx

import (
	"testing"
	"time"
)

func TestLastRespawn(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		ages []time.Duration // in seconds
		want string
	}{
		"a start":        {[]time.Duration{600, 599}, ""},
		"in a reload":    {[]time.Duration{600, 600, 0, 0}, ""},
		"a death":        {[]time.Duration{600, 30}, "worker 1"},
		"a recent death": {[]time.Duration{600, 1, 30, 600}, "worker 1"},
	} {
		var workers []worker
		for pid, age := range c.ages {
			workers = append(workers, worker{pid, now.Add(-age * time.Second)})
		}
		if got := lastRespawn(workers, now); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
