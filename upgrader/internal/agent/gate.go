package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// gate is the safety check before a stop. It returns a failure unless the other hosts are healthy, and every
// quorum survives the stop of everything in out. With strict set, this host's own instances must be healthy too.
// The gate is "closed" while it fails.
func (o *outage) gate(ctx context.Context, out scope, strict bool) error {
	p, err := o.ledger.Look()
	if err != nil {
		return err
	}
	now := o.surveyForStop(ctx, p)
	objections := othersObjections(o.withStoppedServing(now), o.options, out.member)
	if strict {
		objections = append(rollout.OwnObjections(now, o.options, o.Self.ID), othersObjections(now, o.options, out.member)...)
	}
	why := strings.Join(objections, "; ")
	if why != "" || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), failureOf(why))
	}
	refusals := make([]error, len(now.Instances[o.Self.ID])+1)
	var wg sync.WaitGroup
	for i, in := range now.Instances[o.Self.ID] {
		if slices.Contains(out.services, in.Service) {
			wg.Go(func() { refusals[i] = o.mayStop(ctx, in) })
		}
	}
	if out.member && !slices.Contains(o.options.Ignore, model.IgnoreQuorum) && len(o.Raft.Voters()) > 1 {
		if err := o.Quorum(ctx, p); err != nil {
			refusals[len(refusals)-1] = failure("theseusd: " + ledger.Brief(err))
		}
	}
	wg.Wait()
	return cmp.Or(append([]error{ctx.Err()}, refusals...)...)
}

// mayStop runs safe-to-stop for a healthy instance. An unhealthy instance may stop without that check. The
// exception is an instance that cannot be probed, because its manifest or the root helper is unusable: it may
// still be serving, or even leading.
func (o *outage) mayStop(ctx context.Context, in model.Instance) error {
	if !in.Healthy && slices.Contains(o.journal.Stopped, in.Service) {
		return nil
	}
	if !in.Healthy {
		if _, err := o.Host.Probe(ctx, in.Service); err != nil && model.KindOf(err) != model.NotFound {
			return failure(fmt.Sprintf("%s cannot be asked on %s: %s", in.Service, o.Self.Name, ledger.Brief(err)))
		}
		return nil
	}
	return o.checkSafeToStop(ctx, in.Service, o.Self.Name)
}

// checkSafeToStop runs a service's safe-to-stop command. who names the instance in a failure.
func (o *outage) checkSafeToStop(ctx context.Context, service, who string) error {
	s, err := o.manifestOf(ctx, service)
	if err == nil {
		err = o.command(ctx, s, manifest.SafeToStop)
	}
	if isFailure(err) {
		err = fmt.Errorf("%s cannot spare %s now: %w", service, who, err)
	}
	return err
}

// withStoppedServing returns a copy of a survey in which the healthy instances that this outage has stopped
// still count as healthy. Otherwise the gate would pass, because it treats stopping an unhealthy instance as
// harmless.
func (o *outage) withStoppedServing(now rollout.Observed) rollout.Observed {
	own := slices.Clone(now.Instances[o.Self.ID])
	for i, in := range own {
		own[i].Healthy = in.Healthy || slices.Contains(o.journal.Served, in.Service)
	}
	now.Instances = maps.Clone(now.Instances)
	now.Instances[o.Self.ID] = own
	return now
}

// startIfClosed is given the result of outage.gate, and returns it unchanged. If the result is a failure, it
// first starts the services that this outage has stopped, because their quorum may depend on this host.
func (o *outage) startIfClosed(ctx context.Context, gate error) error {
	if isFailure(gate) {
		if err := o.start(ctx); retryable(err) {
			return err
		}
	}
	return gate
}

// noteGate records and returns the result of a gate, whose answers date from at.
func (o *outage) noteGate(out scope, at time.Time, gate error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.cleared = at
	o.clearedFor = out
	if gate != nil {
		o.cleared = time.Time{}
	}
	return gate
}

// recentlyCleared reports whether a gate has passed for this scope so recently that it need not be repeated.
func (o *outage) recentlyCleared(out scope) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return time.Since(o.cleared) < answerAge && o.clearedFor.member == out.member && slices.Equal(o.clearedFor.services, out.services)
}
