package service

import (
	"cmp"
	"context"
	"fmt"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file starts the first instance after an offline migration.

// tryFirst starts an instance alone. Unless it becomes healthy, it is stopped and held again.
func (w *outageWork) tryFirst(ctx context.Context, p *outagePart) error {
	err := w.awaitFirst(ctx, p)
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
	p.result.Stopped = true
	return failure
}

// awaitFirst starts an instance, and waits until it is healthy.
func (w *outageWork) awaitFirst(ctx context.Context, p *outagePart) error {
	limit, err := w.healthWait(ctx, p)
	if err != nil {
		return err
	}
	limit = max(limit, rollout.ConversionTime(w.run.Archive))
	_, err = w.takeStep(ctx, p, p.Target, host.StepTry)
	w.Monitor.Forget(p.Service)
	if err == nil {
		err = w.afterStart(ctx, p, limit)
	}
	if err != nil {
		return step.FinalIfRefused(err)
	}
	var last agent.Reading
	err = w.Await(ctx, limit, p.Service+" to become healthy", func() (final bool, err error) {
		if last, err = w.Monitor.Probe(ctx, p.Service); err != nil {
			return false, err
		}
		return last.Hopeless(), last.Check(p.Target)
	})
	switch {
	case !step.IsFailure(err):
	case last.Down, last.Crashed:
		return step.Failure("exited at its start: " + last.Reason)
	case !last.Hopeless():
		return step.Failure("not healthy within " + timetext.Span(limit) + ": " + err.Error())
	}
	return err
}
