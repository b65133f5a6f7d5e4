package agent

import (
	"fmt"
	"time"

	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/journal"
)

// This file counts the crashes that systemd does not see, because Patroni, a postmaster or nginx's master starts the next process.

func lastCrash(checks manifest.CheckList) string {
	for _, c := range checks {
		if c.LastCrash != "" {
			return c.LastCrash
		}
	}
	return ""
}

// noteCrash records a crash that is new. One in the turn does not count, since its stop or its reboot may be the cause.
func noteCrash(c *journal.Crashes, checks manifest.CheckList, afterTurn bool) {
	last := lastCrash(checks)
	if last == "" || last == c.Last {
		return
	}
	c.Last = last
	if afterTurn {
		c.Count++
		c.Seen = time.Now()
	}
}

// addCrashes makes a reading unhealthy for a while after each crash but the first, however far apart they are.
func (r *Reading) addCrashes(c journal.Crashes) {
	if !r.Healthy || c.Count < 2 || time.Since(c.Seen) >= loopWindow {
		return
	}
	r.Healthy = false
	r.Crashed = true
	r.Serves = true
	r.Reason = fmt.Sprintf("it has crashed %d times since its turn, and has recovered by itself: see its log", c.Count)
}
