package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	pollInterval = 40 * time.Millisecond
	pollTimeout  = 1500 * time.Millisecond
	// longDown is how long a member must have been down before restarting another member counts as a
	// violation. The margin is needed because the upgrade may have checked the members just before the fault.
	longDown = 6 * time.Second
)

// outSteps lists the steps in which a member is, or is about to be, out of service.
var outSteps = []string{"claimed", "draining", "leaving"}

// turnSteps lists, in order, the member steps that an injector can wait for.
var turnSteps = []string{"claimed", "draining", "leaving", "probation", "done"}

// watch polls a cluster. It keeps the last status, the steps seen, and each case in which the upgrade had
// more members out than allowed.
type watch struct {
	t    *clusterRun
	stop context.CancelFunc
	done sync.WaitGroup

	mu         sync.Mutex // guards the fields below
	last       lab.Status
	steps      map[string]bool
	violations []string
	left       map[string]bool // the "member attempt" pairs whose leaving was checked
}

func startWatch(ctx context.Context, t *clusterRun) *watch {
	w := &watch{t: t, steps: map[string]bool{}, left: map[string]bool{}}
	ctx, w.stop = context.WithCancel(ctx)
	for _, m := range t.c.Members {
		w.done.Go(func() {
			poller := &client{load: t.l, m: m}
			defer poller.hangUp()
			for ctx.Err() == nil {
				w.look(poller)
				select {
				case <-time.After(pollInterval * size):
				case <-ctx.Done():
				}
			}
		})
	}
	return w
}

// look reads the status from one member. A member counts as dead only if it was dead both before and after
// the request.
func (w *watch) look(poller *client) {
	dead := w.t.dead()
	s, err := poller.status()
	if err != nil {
		return
	}
	after := w.t.dead()
	dead = slices.DeleteFunc(dead, func(name string) bool { return !slices.Contains(after, name) })
	w.note(poller.m, s, dead)
}

func (w *watch) note(by *lab.Member, s lab.Status, dead []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last = s
	var out []string
	for _, n := range s.Nodes {
		w.steps[n.Step] = true
		if slices.Contains(outSteps, n.Step) {
			out = append(out, n.Name)
			w.checkTurn(n)
		}
	}
	for _, name := range dead {
		if !w.t.journal.targeted(name) && !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	if len(out) > w.t.limit {
		w.violations = append(w.violations, fmt.Sprintf("%s are out of service at once, seen through %s", out, by.Name))
	}
}

// checkTurn records a violation if a member claimed its turn or began to restart while another had been down
// for longDown. It uses the record's timestamps, since polling may be late. A wave may begin while a member is
// down. The caller holds mu.
func (w *watch) checkTurn(n lab.Node) {
	step := fmt.Sprint(n.Name, " ", n.Attempt, " ", n.Step)
	at, err := time.Parse(time.RFC3339Nano, n.Since)
	if w.t.limit > 1 || n.Step == "draining" || w.left[step] || err != nil {
		return
	}
	w.left[step] = true
	for _, name := range w.t.journal.downFor(longDown, at) {
		if name != n.Name {
			w.violations = append(w.violations, fmt.Sprintf("%s was %s while %s had been down for more than %s", n.Name, n.Step, name, longDown))
		}
	}
}

// saw reports whether any member was seen in step or a later one. Polling may miss short steps.
func (w *watch) saw(step string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(turnSteps[slices.Index(turnSteps, step):], func(s string) bool { return w.steps[s] })
}

func (w *watch) end() (last lab.Status, violations []string) {
	w.stop()
	w.done.Wait()
	return w.last, w.violations
}
