package agent

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// RunAfterStart runs the after-start command of a service's current manifest. It repeats a failing one while
// the instance is still starting. limit is the run's health-wait, or 0.
func (t *Task) RunAfterStart(ctx context.Context, service string, limit time.Duration) error {
	s, err := t.Service(ctx, service)
	if model.KindOf(err) == model.NotFound { // the service is no longer managed
		return nil
	}
	if err != nil || !local.Defines(s, manifest.AfterStart) {
		return err
	}
	if s.Held { // it was not started
		return nil
	}
	limit = cmp.Or(limit, s.Timeout)
	began := time.Now()
	return t.Await(ctx, limit, "the after-start of "+service, func() (final bool, err error) {
		if err = t.watchAfterStart(ctx, service, began, limit); !step.IsFailure(err) || time.Since(began) >= limit {
			return true, err
		}
		r, _ := t.Monitor.Probe(ctx, service)
		if r.Healthy { // the instance may have finished starting since the command failed, so try once more
			return true, t.watchAfterStart(ctx, service, began, limit)
		}
		return !r.Starting || r.Hopeless(), err
	})
}

// watchAfterStart runs the command once. Such a command often waits for its instance, so it is cancelled when
// the instance has died, or limit has passed since began.
func (t *Task) watchAfterStart(ctx context.Context, service string, began time.Time, limit time.Duration) error {
	var command sync.WaitGroup
	defer command.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	command.Go(func() { done <- t.RunCurrent(ctx, service, manifest.AfterStart) })
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(RestPolls * t.Poll):
		}
		if r, err := t.Monitor.Probe(ctx, service); err == nil && (r.Crashed || r.Down) {
			return step.Failure("after-start was cancelled, because the instance has died: " + r.Reason)
		}
		if time.Since(began) >= limit && len(done) == 0 {
			return step.Failure("after-start did not end within " + timetext.Span(limit))
		}
		t.Announce(fmt.Sprintf("%s waits up to %s for the after-start of %s", t.Self.Name, timetext.Span(limit), service))
	}
}
