package services

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file starts the first instance after an offline migration. Theseus goes back by itself only if that instance has
// exited without ever answering, so it is watched closely, and every doubt counts as an answer.

// firstWatch holds what the probes of a first instance have seen.
type firstWatch struct {
	mu      sync.Mutex
	last    host.Probe
	lastAt  time.Time // when that probe began
	answers bool      // the healthy command has succeeded, or the instance was not watched for a while
	// running-version counts as an answer only if it has also failed: otherwise it reads a file, and asks no process.
	version, noVersion bool
}

func (f *firstWatch) note(began time.Time, got host.Probe, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil {
		f.answers = true
		return
	}
	f.last, f.lastAt = got, began
	f.answers = f.answers || got.Healthy || got.Answers
	f.version = f.version || got.Version != ""
	f.noVersion = f.noVersion || got.NoVersion != ""
}

func (f *firstWatch) answered() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.answers || f.version && f.noVersion
}

// since returns the last probe, if that began after a time.
func (f *firstWatch) since(t time.Time) (got host.Probe, fresh bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.last, f.lastAt.After(t)
}

// watchFirst probes an instance until stop is called: ten times as often as usual, for as long as an ordinary start takes.
func (w *outageWork) watchFirst(ctx context.Context, service string, usual time.Duration, f *firstWatch) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var probing sync.WaitGroup
	probing.Go(func() {
		for first, pause := time.Now(), w.Poll/10; sleep.For(ctx, pause); {
			began := time.Now()
			got, err := w.Host.Probe(ctx, service)
			if ctx.Err() == nil {
				f.note(began, got, err)
			}
			if time.Since(first) > usual {
				pause = w.Poll
			}
		}
	})
	return func() {
		cancel()
		probing.Wait()
	}
}

// tryFirst starts an instance alone. Unless it becomes healthy, it is stopped and held again.
func (w *outageWork) tryFirst(ctx context.Context, p *outagePart) error {
	s, err := w.Service(ctx, p.Service)
	if err != nil {
		return err
	}
	usual, err := w.healthWait(ctx, p)
	if err != nil {
		return err
	}
	f := &firstWatch{answers: !s.Held} // an earlier process, or an earlier try, has started it
	stopWatching := w.watchFirst(ctx, p.Service, usual, f)
	defer stopWatching()
	exited, err := w.awaitFirst(ctx, p, max(usual, rollout.ConversionTime(w.run.Archive)), f)
	if err == nil {
		p.note = "runs the new version of " + p.Service + " alone, and is healthy"
		if err := w.undrain(ctx, p); err != nil {
			w.Log.Warn("the undrain of a service has failed, and will be retried", "service", p.Service, "error", err)
		}
		return nil
	}
	if !step.IsFailure(err) || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), err)
	}
	failure := w.blame(ctx, p, err)
	if _, err := w.takeStep(ctx, p, p.Origin, host.StepRecall); err != nil {
		return fmt.Errorf("%w; it could not be stopped again: %v", failure, err)
	}
	stopWatching()
	p.result.Stopped = true
	p.result.Unserved = exited && !f.answered()
	return failure
}

// awaitFirst starts an instance, and waits until it is healthy. It also reports whether the instance has exited.
func (w *outageWork) awaitFirst(ctx context.Context, p *outagePart, limit time.Duration, f *firstWatch) (exited bool, err error) {
	deadline := time.Now().Add(limit)
	_, failure := w.takeStep(ctx, p, p.Target, host.StepTry)
	w.Monitor.Forget(p.Service)
	if failure == nil {
		failure = w.afterStart(ctx, p, limit)
	}
	if failure = step.FinalIfRefused(failure); step.Retryable(failure) {
		return false, failure
	}
	for started := time.Now(); sleep.For(ctx, w.Poll/50); {
		got, fresh := f.since(started)
		exited = fresh && !got.Healthy && (got.Down || got.Restarting || got.Restarts > 0)
		switch {
		case fresh && failure != nil:
			return exited, failure
		case exited:
			return true, step.Failure("exited at its start: " + got.Reason)
		case fresh && got.Healthy:
			r, err := w.Monitor.Probe(ctx, p.Service)
			if err != nil || r.Check(p.Target) == nil || r.Hopeless() {
				return false, cmp.Or(err, r.Check(p.Target))
			}
			got.Reason = r.Check(p.Target).Error()
			started = time.Now()
		}
		if time.Now().After(deadline) {
			reason := cmp.Or(got.Reason, "it could not be probed")
			return false, cmp.Or(failure, step.FailureOf("not healthy within "+rollout.Span(limit)+": "+reason))
		}
	}
	return false, ctx.Err()
}
