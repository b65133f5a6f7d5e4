package agent

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// healthWaitOf returns the run option health-wait, or 0.
func healthWaitOf(o model.Options) time.Duration {
	d, _ := time.ParseDuration(o.More[model.OptionHealthWait]) // the start has checked it
	return d
}

// chosenWait is healthWaitOf for this turn. A revert ignores that option.
func (t *turn) chosenWait() time.Duration {
	if t.Upgrade.Turn.Back || t.journal.Failure != "" {
		return 0
	}
	return healthWaitOf(t.Upgrade.Options)
}

// healthWait returns how long an instance may take to become healthy.
func (t *turn) healthWait() time.Duration { return cmp.Or(t.chosenWait(), t.build.Timeout) }

// observation is the result of one health check in a turn.
type observation struct {
	reading      // of this instance
	own     bool // a failure of the check is this instance's fault
}

// hopeless reports whether it is pointless to wait for a newly started instance: it has crashed, systemd has
// given up on it, or it is healthy but runs the wrong version.
func (r reading) hopeless() bool { return r.Healthy && r.Mismatch != "" || r.Crashed || r.Down }

// awaitHealthy waits until observe succeeds.
func (t *turn) awaitHealthy(ctx context.Context, image string, others bool) (o observation, err error) {
	err = t.await(ctx, t.healthWait(), t.build.Name+" to become healthy", func() (final bool, err error) {
		o, err = t.observe(ctx, image, others)
		return o.hopeless(), err
	})
	if isFailure(err) && !o.hopeless() {
		err = fmt.Errorf("not healthy within %s: %w", rollout.Span(t.healthWait()), err)
	}
	return o, err
}

func probationFailure(err error) error {
	return fmt.Errorf("became unhealthy during its probation: %w", err)
}

// probation waits until the instance is healthy, and then for the run's probation time, in which the instance
// must stay healthy and not restart. It begins again if the host starts to shut down.
func (t *turn) probation(ctx context.Context, image string, others bool) (observation, error) {
	first, err := t.awaitHealthy(ctx, image, others)
	if isFailure(err) && first.Crashed {
		err = probationFailure(err)
	}
	if err != nil {
		return first, err
	}
	for end := time.Now().Add(t.Upgrade.Options.Probation); time.Now().Before(end); {
		if err := sleep(ctx, min(t.Poll, time.Until(end))); err != nil {
			return observation{}, err
		}
		switch o, err := t.observe(ctx, image, others); {
		case retryable(err):
			return observation{}, err
		case ctx.Err() != nil:
			return observation{}, ctx.Err()
		case !o.Crashed && o.Process != "" && first.Process != "" && o.Process != first.Process:
			return observation{own: true}, failure("was restarted during its probation")
		case o.Starting:
			return t.probation(ctx, image, others)
		case err != nil:
			return o, probationFailure(err)
		}
	}
	return observation{}, nil
}

// observe returns a failure unless this instance is healthy and runs image. With others set, it also requires
// the health of the instances on other hosts, and of this host's other services (the neighbours).
func (t *turn) observe(ctx context.Context, image string, others bool) (observation, error) {
	o, err := t.observeService(ctx, image, others)
	if others && err == nil {
		o.Starting, err = t.checkNeighbours(ctx)
		o.own = true
	}
	return o, err
}

// observeService is like observe, but ignores this host's other services. In a wave it uses the other hosts'
// recorded reports, because if every host in the wave probed all others, the number of requests would be
// quadratic.
func (t *turn) observeService(ctx context.Context, image string, others bool) (observation, error) {
	if others && t.Upgrade.Turn.Wave == 0 {
		now := t.surveyHosts(ctx)
		r := now.of[t.Self.ID].reading
		if err := cmp.Or(now.silent[t.Self.ID], r.check(image)); err != nil {
			return observation{r, true}, err
		}
		return observation{reading: r}, t.checkOthers(t.Upgrade, now.Survey)
	}
	r, err := t.probe(ctx, t.build.Name)
	if err = cmp.Or(err, r.check(image)); err != nil || !others {
		return observation{r, true}, err
	}
	p, err := t.ledger.Look()
	if err != nil || p.ByID(t.Upgrade.ID) == nil {
		return observation{reading: r}, err
	}
	reported := drive.Survey{Healthy: map[string]bool{}, Reasons: map[string]string{}}
	for id, m := range p.Members {
		if in := m.Instance(t.build.Name); in != nil {
			reported.Healthy[id], reported.Reasons[id] = in.Healthy, in.Reason
		}
	}
	return observation{reading: r}, t.checkOthers(p.ByID(t.Upgrade.ID), reported)
}

// checkOthers returns a failure if unhealthy instances on hosts without a turn use up max-unavailable
// and the run has not accepted them. Unreachable members do not count; the next turn waits for them.
func (t *turn) checkOthers(up *model.Upgrade, now drive.Survey) error {
	accepted := pass.AcceptsUnhealthy(up) || up.Phase == model.PhaseFinished
	spare := pass.MaxUnavailable(up, t.build.Name)
	for _, row := range up.Members {
		healthy, answered := now.Healthy[row.ID]
		exempt := !rollout.Included(row) || accepted && !rollout.Finished(row)
		if row.Service != t.build.Name || !answered || healthy || exempt || up.TurnOf(row.ID) != nil {
			continue
		}
		if spare--; spare == 0 {
			return failure(fmt.Sprintf("%s is not healthy on %s: %s", t.build.Name, t.Members[row.ID].Name, now.Reasons[row.ID]))
		}
	}
	return nil
}
