package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// turns is the part of a run that restarts processes, takes hops or goes in waves.
type turns struct {
	path     []string // the versions that each process must start, in order
	command  []string // arguments of the CLI; nil: an upgrade through the API
	killCLI  chan struct{}
	failures int // restarts or upgrades that failed or were rolled back

	mu     sync.Mutex // held during a fault; guards the fields below
	faults int
	kills  map[string]int // by member
}

// awaitFault waits for the end of the current fault, and returns the number of faults so far.
func (s *turns) awaitFault() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.faults
}

// operate runs the scenario's command to its end while injecting faults.
func (t *clusterRun) operate(ctx context.Context) (outcome string, err error) {
	limit := time.Duration(len(t.turns.path)-1) * endTimeout
	running, stop := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the command did not succeed within %s", limit))
	struck := make(chan error, 1)
	go func() { struck <- t.injectFaults(running) }()
	err = t.repeatCommand(running)
	stop()
	switch err = errors.Join(err, <-struck, t.heal(ctx)); {
	case err != nil:
		return "unfinished", err
	case t.turns.failures > 0:
		return "failed, then finished", nil
	}
	return "finished", nil
}

// repeatCommand acts as the manual tells an operator to. It repeats an interrupted command for hops, which
// resumes. A restart continues without its command, and is repeated only if it failed or never began.
func (t *clusterRun) repeatCommand(ctx context.Context) error {
	s, failed := t.turns, map[string]bool{}
	resumes := slices.Equal(s.path, hopsPath)
	for args := s.command; ; {
		failure := t.runCLI(ctx, args)
		if failure == nil {
			return nil
		}
		faults := s.awaitFault()
		if faults == 0 || !sleep(ctx, time.Second) {
			return errors.Join(context.Cause(ctx), fmt.Errorf("after %d faults: %w", faults, failure))
		}
		var state, id string
		err := lab.Until(ctx, "the result of the command", func() (_ bool, err error) {
			state, id, err = t.lastOperation(ctx)
			return err == nil && (resumes || state != "working"), err
		})
		if err != nil || state == "finished" && !resumes {
			return err
		}
		if args = s.command; state != "failed" {
			continue
		}
		failed[id] = true
		if s.failures = len(failed); s.failures > s.awaitFault() {
			return fmt.Errorf("%d failures are more than the faults explain: %w", s.failures, failure)
		}
		if resumes {
			args = append(slices.Clone(args), "--force")
		} else if t.service != nil { // a failed restart blocks the next one; if this request fails, the loop repeats it
			a, err := t.c.Unstage(ctx, t.c.Members[t.via])
			t.journal.note("unstage: %d %v", a.Status, err)
		}
	}
}

// runCLI runs the CLI until it exits or an injector kills it.
func (t *clusterRun) runCLI(ctx context.Context, args []string) error {
	ctx, kill := context.WithCancel(ctx)
	defer kill()
	go func() {
		select {
		case <-t.turns.killCLI:
			kill()
		case <-ctx.Done():
		}
	}()
	out, err := t.c.CLI(ctx, t.c.Members[t.via], args...)
	t.journal.note("theseus %v (error: %v): %.2000s", args, err, out)
	return err
}

// lastOperation returns the state of the last restart or upgrade, or "" if there is none. id tells one failure from
// another.
func (t *clusterRun) lastOperation(ctx context.Context) (state, id string, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	m := t.c.Members[t.via]
	s, err := t.c.UpToDate(ctx, m)
	if refusal := new(model.Error); !errors.As(err, &refusal) || refusal.Code != http.StatusNotFound {
		return s.Status, s.To + s.Final, err
	}
	var jobs []model.Job
	err = t.c.Get(ctx, m, "/api/v3/jobs?consistent=true", &jobs)
	for _, j := range jobs {
		if j.Action == model.RestartAction && j.State != model.JobCanceled { // a new restart cancels a failed one
			state, id = cmp.Or(map[model.JobState]string{model.JobDone: "finished", model.JobFailed: "failed"}[j.State], "working"), j.ID
		}
	}
	return state, id, err
}
