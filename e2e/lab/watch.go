package lab

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// Watch polls a cluster and records when more than one member is out: its process is dead, or it has claimed
// its turn and is not back.
type Watch struct {
	c    *Cluster
	stop context.CancelFunc
	done sync.WaitGroup

	mu   sync.Mutex // guards the fields below
	seen int
	two  []string
}

// Watch starts polling the cluster. The caller must call Stop.
func (c *Cluster) Watch(ctx context.Context) *Watch {
	ctx, stop := context.WithCancel(ctx)
	w := &Watch{c: c, stop: stop}
	w.done.Go(func() {
		tick := time.NewTicker(LookEvery)
		defer tick.Stop()
		for turn := 0; ; turn++ {
			w.look(ctx, c.Members[turn%len(c.Members)])
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
		}
	})
	return w
}

// look reads the status from m. A member counts as dead only if it was dead both before and after the
// request. The status therefore predates that member's death by at most m's replication lag.
func (w *Watch) look(ctx context.Context, m *Member) {
	dead := w.dead()
	if dead[m.Name] {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, StaleAfter)
	defer cancel()
	s, err := w.c.Status(ctx, m)
	if err != nil {
		return // down, or nothing staged
	}
	after := w.dead()
	away := map[string]string{}
	for name := range dead {
		if after[name] {
			away[name] = "dead"
		}
	}
	for _, n := range s.Nodes {
		if n.Out() {
			away[n.Name] = n.Step
		}
	}
	w.note(m, away)
}

func (w *Watch) dead() map[string]bool {
	dead := map[string]bool{}
	for _, m := range w.c.Members {
		if _, runs := m.Daemon(); !runs {
			dead[m.Name] = true
		}
	}
	return dead
}

func (w *Watch) note(by *Member, away map[string]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen++
	if len(away) > 1 {
		w.two = append(w.two, fmt.Sprintf("%s, seen through %s: %v", time.Now().Format("15:04:05.000"), by.Name, away))
	}
}

// Stop ends the watch. It returns the number of successful polls, and each case of more than one member being
// out.
func (w *Watch) Stop() (looks int, two []string) {
	w.stop()
	w.done.Wait()
	return w.seen, w.two
}
