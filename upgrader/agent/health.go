package agent

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// HealthWaitOf returns the run option health-wait, or 0.
func HealthWaitOf(o model.Options) time.Duration {
	d, _ := time.ParseDuration(o.More[model.OptionHealthWait]) // the start has checked it
	return d
}

// Observation is the result of one health check in a turn.
type Observation struct {
	Reading                    // of the unhealthy instance, if there is one
	Running map[string]Reading // by service, the instances whose process must not change
}

// AwaitHealthy waits until Job.Observe succeeds.
func (t *Turn) AwaitHealthy(ctx context.Context, others bool) (o Observation, err error) {
	limit, err := t.job.HealthWait(ctx)
	if err != nil {
		return o, err
	}
	err = t.Await(ctx, limit, cmp.Or(t.Upgrade.Pass, "its services")+" to become healthy", func() (final bool, err error) {
		o, err = t.job.Observe(ctx, others)
		return o.Hopeless(), err
	})
	if !step.IsFailure(err) {
		return o, err
	}
	if o.Hopeless() {
		return o, t.describe(ctx, o, "", "", err)
	}
	return o, t.describe(ctx, o, "not healthy within "+timetext.Span(limit)+": ", "after "+timetext.Span(limit)+", ", err)
}

// describe puts the words for a service's or a host's turn before the failure of an observation. A service's undo adds its own log.
func (t *Turn) describe(ctx context.Context, o Observation, ofService, ofHost string, err error) error {
	if o.Full {
		t.Journal.Full = local.AppendMissing(t.Journal.Full, o.Service)
		return fullFailure(err)
	}
	if t.only != nil {
		return fmt.Errorf("%s%w", ofService, err)
	}
	t.Journal.Ill = local.AppendMissing(t.Journal.Ill, o.Service)
	return step.Detailed{Cause: ofHost + err.Error(), Fault: t.FaultOf(ctx, o.Service)}
}

// probation waits until the services are healthy, and then for the run's probation time, in which they must stay
// healthy and not restart. It begins again if the host starts to shut down, or a service is full.
func (t *Turn) probation(ctx context.Context, others bool) error {
	const relapse = "became unhealthy during its probation: "
	first, err := t.AwaitHealthy(ctx, others)
	if step.IsFailure(err) && first.Crashed {
		return fmt.Errorf(relapse+"%w", err)
	}
	for end := time.Now().Add(t.Options.Probation); err == nil && time.Now().Before(end); {
		if err := sleep.OrErr(ctx, min(t.Poll, time.Until(end))); err != nil {
			return err
		}
		o, err := t.job.Observe(ctx, others)
		if step.Retryable(err) || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), err)
		}
		for name, r := range o.Running {
			if before := first.Running[name].Process; before != "" && r.Process != "" && r.Process != before && !r.Crashed {
				t.Journal.Ill = local.AppendMissing(t.Journal.Ill, name)
				return step.Failure(name + " was restarted during its probation")
			}
		}
		if o.Starting || o.Full {
			return t.probation(ctx, others)
		}
		if err != nil {
			return t.describe(ctx, o, relapse, "during its probation, ", err)
		}
	}
	return err
}
