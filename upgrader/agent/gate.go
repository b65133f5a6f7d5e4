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

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// surveyForStop surveys the hosts that matter for a stop on this host. Those are all hosts, or its neighbours if its
// lease allows others beside it. Hosts that are wholly out under a lease of their own are not asked.
func (e *Executor) surveyForStop(ctx context.Context, p ledger.Picture) rollout.Observed {
	estate := p.Estate()
	own, _ := estate.Of(e.Self.ID)
	if own.Beside() {
		p = p.Only(estate.Rule(own, lease.Seen{}).Neighbours(e.Self.ID))
	}
	for _, l := range estate.Leases() {
		servesOtherGroups := own.Beside() && estate.IsSeparate(l.Run)
		if l.Host != e.Self.ID && !servesOtherGroups {
			p = p.Without(l.Host)
		}
	}
	now := e.Monitor.SurveyAll(ctx, p.Members)
	now.Estate = estate
	return now
}

// othersObjections returns why, according to surveyForStop, the other hosts cannot spare this one.
func othersObjections(now rollout.Observed, o model.Options, stopsMember bool) []string {
	if own, _ := now.Estate.Of(now.Me); own.Beside() {
		return rollout.BesideObjections(now, o, own, stopsMember)
	}
	return rollout.OthersObjections(now, o, now.Me)
}

// Gate is the safety check before a stop. It returns a failure unless the other hosts are healthy, and every
// quorum survives the stop of everything in out. With strict set, this host's own instances must be healthy too.
// The gate is "closed" while it fails.
func (o *Outage) Gate(ctx context.Context, out Scope, strict bool) error {
	if o.Alone(ctx) {
		return o.gateAlone(ctx, out)
	}
	p, err := o.Look()
	if err != nil {
		return err
	}
	now := o.executor.surveyForStop(ctx, p)
	objections := othersObjections(o.withStoppedServing(now), o.Options, out.Member)
	if strict {
		objections = append(rollout.OwnObjections(now, o.Options, o.Self.ID), othersObjections(now, o.Options, out.Member)...)
	}
	why := strings.Join(objections, "; ")
	if why != "" || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), step.FailureOf(why))
	}
	refusals := make([]error, len(now.Instances[o.Self.ID])+1)
	var wg sync.WaitGroup
	for i, in := range now.Instances[o.Self.ID] {
		if slices.Contains(out.Services, in.Service) {
			wg.Go(func() { refusals[i] = o.mayStop(ctx, in) })
		}
	}
	if out.Member && !slices.Contains(o.Options.Ignore, model.IgnoreQuorum) && len(o.Node.Cluster.Voters()) > 1 {
		if err := o.Quorum(ctx, p); err != nil {
			refusals[len(refusals)-1] = step.Failure("theseusd: " + ledger.Brief(err))
		}
	}
	wg.Wait()
	return cmp.Or(append([]error{ctx.Err()}, refusals...)...)
}

// mayStop runs safe-to-stop for a healthy instance. An unhealthy instance may stop without that check. The
// exception is an instance that cannot be probed, because its manifest or the root helper is unusable: it may
// still be serving, or even leading.
func (o *Outage) mayStop(ctx context.Context, in model.Instance) error {
	if !in.Healthy && slices.Contains(o.Journal.Stopped, in.Service) {
		return nil
	}
	if !in.Healthy {
		if _, err := o.Host.Probe(ctx, in.Service); err != nil && model.KindOf(err) != model.NotFound {
			return step.Failure(fmt.Sprintf("%s cannot be asked on %s: %s", in.Service, o.Self.Name, ledger.Brief(err)))
		}
		return nil
	}
	return o.CheckSafeToStop(ctx, in.Service, o.Self.Name)
}

// CheckSafeToStop runs a service's safe-to-stop command, and checks that a leader has a successor. who names the
// instance in a failure.
func (o *Outage) CheckSafeToStop(ctx context.Context, service, who string) error {
	s, err := o.manifestOf(ctx, service)
	if err == nil {
		err = o.runSafeToStop(ctx, s)
	}
	if err == nil {
		_, err = o.succession(ctx, service)
	}
	if step.IsFailure(err) {
		err = fmt.Errorf("%s cannot spare %s now: %w", service, who, err)
	}
	return err
}

func (o *Outage) runSafeToStop(ctx context.Context, s host.Service) error {
	if !local.Defines(s, manifest.SafeToStop) {
		return nil
	}
	r, err := o.Host.Run(ctx, s.Name, s.Image, manifest.SafeToStop)
	if err == nil && r.Strands && o.mayStrand() {
		return o.warn(ctx, s.Name+" had no successor that every instance can follow: upgrade the older instances before they restart")
	}
	return step.ResultError(r, step.FinalIfRefused(cmp.Or(err, ctx.Err())))
}

// withStoppedServing returns a copy of a survey in which the healthy instances that this outage has stopped
// still count as healthy. Otherwise the gate would pass, because it treats stopping an unhealthy instance as
// harmless. So do those that stop late, since an update may have broken only their probes.
func (o *Outage) withStoppedServing(now rollout.Observed) rollout.Observed {
	own := slices.Clone(now.Instances[o.Self.ID])
	for i, in := range own {
		own[i].Healthy = in.Healthy || slices.Contains(o.Journal.Served, in.Service) || o.stopsLate(in.Service)
	}
	now.Instances = maps.Clone(now.Instances)
	now.Instances[o.Self.ID] = own
	return now
}

// StartIfClosed is given the result of Outage.Gate, and returns it unchanged. If the result is a failure, it
// first starts the services that this outage has stopped, because their quorum may depend on this host.
func (o *Outage) StartIfClosed(ctx context.Context, gate error) error {
	if step.IsFailure(gate) {
		if err := o.Start(ctx); step.Retryable(err) {
			return err
		}
	}
	return gate
}

// NoteGate records and returns the result of a gate, whose answers date from at.
func (o *Outage) NoteGate(out Scope, at time.Time, gate error) error {
	o.executor.mu.Lock()
	defer o.executor.mu.Unlock()
	o.executor.cleared = at
	o.executor.clearedFor = out
	if gate != nil {
		o.executor.cleared = time.Time{}
	}
	return gate
}

// RecentlyCleared reports whether a gate has passed for this scope so recently that it need not be repeated.
func (o *Outage) RecentlyCleared(out Scope) bool {
	e := o.executor
	e.mu.Lock()
	defer e.mu.Unlock()
	return time.Since(e.cleared) < AnswerAge && e.clearedFor.Member == out.Member && slices.Equal(e.clearedFor.Services, out.Services)
}

// PassGate runs the safety checks of Outage.Gate, and records the time of a success for RecentlyCleared.
func (o *Outage) PassGate(ctx context.Context, out Scope, strict bool) error {
	err := o.Gate(ctx, out, strict)
	return o.NoteGate(out, time.Now(), err)
}

// AwaitGate waits until the checks of Outage.Gate pass.
func (o *Outage) AwaitGate(ctx context.Context, out Scope) error {
	if o.RecentlyCleared(out) {
		return nil
	}
	return o.Await(ctx, o.Options.Deadline, "the other hosts", func() (bool, error) {
		return false, o.StartIfClosed(ctx, o.PassGate(ctx, out, false))
	})
}
