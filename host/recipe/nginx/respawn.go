package nginx

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/proc"
)

// reloadTime is how long a master may take to start all of its workers, and the former ones to begin their shutdown.
const reloadTime = 10 * time.Second

type worker struct {
	pid     int
	started time.Time
}

// workers returns those that take new connections. The probe reports a master that cannot be found.
func (s server) workers() (all []worker) {
	master, err := s.master()
	if err != nil {
		return nil
	}
	pids, _ := children(master) // the next check finds the same workers
	for _, pid := range pids {
		started, runs := proc.StartTime(pid)
		if runs && strings.TrimSpace(strings.Join(proc.Arguments(pid), " ")) == "nginx: worker process" {
			all = append(all, worker{pid, started})
		}
	}
	return all
}

// lastRespawn identifies the last worker that has replaced a dead one, or returns "". A reload replaces all workers at once.
func lastRespawn(workers []worker, now time.Time) string {
	if len(workers) == 0 {
		return ""
	}
	byStart := func(a, b worker) int { return a.started.Compare(b.started) }
	oldest, youngest := slices.MinFunc(workers, byStart), slices.MaxFunc(workers, byStart)
	// In a reload, the new workers briefly run beside as many old ones.
	var young int
	for _, w := range workers {
		if now.Sub(w.started) < reloadTime {
			young++
		}
	}
	if 2*young >= len(workers) || youngest.started.Sub(oldest.started) < reloadTime {
		return ""
	}
	return fmt.Sprint("worker ", youngest.pid)
}
