package agent

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// healthWaitOf returns the run option health-wait, or 0.
func healthWaitOf(o model.Options) time.Duration {
	d, _ := time.ParseDuration(o.More[model.OptionHealthWait]) // the start has checked it
	return d
}

// observation is the result of one health check in a turn.
type observation struct {
	reading                    // of the unhealthy instance, if there is one
	running map[string]reading // by service, the instances whose process must not change
}

// hopeless reports whether it is pointless to wait for a newly started instance: it has crashed, systemd has
// given up on it, or it is healthy but runs the wrong version.
func (r reading) hopeless() bool { return r.Healthy && r.Mismatch != "" || r.Crashed || r.Down }

// awaitHealthy waits until job.observe succeeds.
func (e *executor) awaitHealthy(ctx context.Context, others bool) (o observation, err error) {
	limit, err := e.job.healthWait(ctx)
	if err != nil {
		return o, err
	}
	err = e.await(ctx, limit, cmp.Or(e.Upgrade.Pass, "its services")+" to become healthy", func() (final bool, err error) {
		o, err = e.job.observe(ctx, others)
		return o.hopeless(), err
	})
	if !isFailure(err) {
		return o, err
	}
	if o.hopeless() {
		return o, e.describe(ctx, o, "", "", err)
	}
	return o, e.describe(ctx, o, "not healthy within "+rollout.Span(limit)+": ", "after "+rollout.Span(limit)+", ", err)
}

// describe puts the words for a service's or a host's turn before the failure of an observation. A service's undo adds its own log.
func (e *executor) describe(ctx context.Context, o observation, ofService, ofHost string, err error) error {
	if e.only != nil {
		return fmt.Errorf("%s%w", ofService, err)
	}
	return failure(e.withLog(ctx, o.Service, ofHost+err.Error()))
}

// probation waits until the services are healthy, and then for the run's probation time, in which they must stay
// healthy and not restart. It begins again if the host starts to shut down.
func (e *executor) probation(ctx context.Context, others bool) error {
	const relapse = "became unhealthy during its probation: "
	first, err := e.awaitHealthy(ctx, others)
	if isFailure(err) && first.Crashed {
		return fmt.Errorf(relapse+"%w", err)
	}
	for end := time.Now().Add(e.options.Probation); err == nil && time.Now().Before(end); {
		if err := sleep(ctx, min(e.Poll, time.Until(end))); err != nil {
			return err
		}
		o, err := e.job.observe(ctx, others)
		if retryable(err) || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), err)
		}
		for name, r := range o.running {
			if before := first.running[name].Process; before != "" && r.Process != "" && r.Process != before && !r.Crashed {
				return failure(name + " was restarted during its probation")
			}
		}
		if o.Starting {
			return e.probation(ctx, others)
		}
		if err != nil {
			return e.describe(ctx, o, relapse, "during its probation, ", err)
		}
	}
	return err
}

// probeAll probes every service of this host. The error describes the first unhealthy service, and bad is the
// result of its probe.
func (o *outage) probeAll(ctx context.Context) (all map[string]reading, bad reading, err error) {
	services, err := o.Host.Services(ctx)
	if err != nil {
		return nil, bad, err
	}
	readings, errs := make([]reading, len(services)), make([]error, len(services))
	var wg sync.WaitGroup
	for i, s := range services {
		wg.Go(func() { readings[i], errs[i] = o.probe(ctx, s.Name) })
	}
	wg.Wait()
	all = map[string]reading{}
	for i, r := range readings {
		if errs[i] != nil {
			return nil, bad, errs[i]
		}
		if all[r.Service] = r; !r.Healthy && (err == nil || r.hopeless()) {
			bad, err = r, failure(fmt.Sprintf("%s is not healthy: %s", r.Service, r.Reason))
		}
	}
	return all, bad, err
}
