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

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// outage drains and stops services of this host and brings them back, for the host's turn or its maintenance.
// It lasts for one task. Every method may be repeated.
type outage struct {
	worker
	options model.Options
	journal hostJournal
}

// withOutage runs step with the journal of the turn or maintenance that key names.
func (a *Agent) withOutage(ctx context.Context, t *task, key string, options model.Options, step func(*outage) error) error {
	select {
	case a.hostBusy <- struct{}{}:
		defer func() { <-a.hostBusy }()
	case <-ctx.Done():
		return ctx.Err()
	}
	j, err := a.readHostJournal()
	if err != nil {
		return err
	}
	if j.Key != key {
		j = hostJournal{Key: key, Stopped: j.Stopped, Served: j.Served, Started: j.Started}
	}
	return step(&outage{worker: worker{a, t}, options: options, journal: j})
}

// scope lists the things that an outage stops: some services, each ahead of the services that it depends on, and
// also theseusd if member is set.
type scope struct {
	services []string
	member   bool
}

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
	err := o.runCurrent(ctx, in.Service, manifest.SafeToStop)
	if isFailure(err) {
		err = fmt.Errorf("%s cannot spare %s now: %w", in.Service, o.Self.Name, err)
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

// runCurrent runs a command of a service's current manifest. It does nothing if the manifest lacks the command.
func (a *Agent) runCurrent(ctx context.Context, service string, c manifest.Command) error {
	s, err := a.service(ctx, service)
	if err != nil || !slices.Contains(s.Commands, string(c)) {
		return finalIfRefused(err)
	}
	r, err := a.Host.Run(ctx, service, s.Image, c)
	return resultError(r, finalIfRefused(cmp.Or(err, ctx.Err())))
}

// finalIfRefused turns a refusal into a failure, because a retry would be refused too.
func finalIfRefused(err error) error {
	if problem := model.KindOf(err); problem == model.Refused || problem == model.NotFound {
		return failure(ledger.Brief(err))
	}
	return err
}

// takeOut prepares and drains the services, and hands over their leaderships. If out includes theseusd, it
// also hands over the cluster's leadership.
func (o *outage) takeOut(ctx context.Context, out scope) error {
	for _, service := range out.services {
		if err := o.prepareService(ctx, service); err != nil {
			return err
		}
	}
	for _, service := range out.services {
		if err := o.handOverFronted(ctx, service); err != nil {
			return err
		}
		if err := o.drain(ctx, service); err != nil {
			return err
		}
	}
	for _, service := range out.services {
		if err := o.handOverService(ctx, service); err != nil {
			return fmt.Errorf("%s: %w", service, err)
		}
	}
	if !out.member {
		return nil
	}
	return o.await(ctx, time.Minute, "another member to lead the cluster", func() (bool, error) { return false, o.handOverCluster(ctx) })
}

// prepareService waits for a service's prepare command. Like drain, it ignores a failure if the instance is
// unhealthy.
func (o *outage) prepareService(ctx context.Context, service string) error {
	s, err := o.service(ctx, service)
	if err != nil || !slices.Contains(s.Commands, string(manifest.Prepare)) {
		return finalIfRefused(err)
	}
	return o.unlessUnhealthy(ctx, service, o.awaitPrepared(ctx, service, ""))
}

// unlessUnhealthy returns err, unless it is a failure and the service's instance is unhealthy.
func (a *Agent) unlessUnhealthy(ctx context.Context, service string, err error) error {
	if isFailure(err) {
		if r, probeErr := a.probe(ctx, service); probeErr == nil && !r.Healthy {
			return nil
		}
	}
	return err
}

// drain runs a service's drain command. It ignores a failure if the instance is unhealthy, because such an
// instance may be unable to drain.
func (o *outage) drain(ctx context.Context, service string) error {
	s, err := o.service(ctx, service)
	drains := slices.Contains(s.Commands, string(manifest.Drain)) || slices.Contains(s.Commands, string(manifest.Undrain))
	if err != nil || !drains {
		return finalIfRefused(err)
	}
	own, err := o.probe(ctx, service)
	if err != nil || slices.Contains(o.journal.Drained, service) && !o.servesAnew(own) {
		return err
	}
	in := o.instance(service)
	in.busy.Lock()
	defer in.busy.Unlock()
	if err := o.writeJournal(service, journal{Turn: o.journal.Key, Undrain: s.Image}); err != nil {
		return err
	}
	err = atCrashPoint("host-drain", func() error { return o.runCurrent(ctx, service, manifest.Drain) })
	if err = o.unlessUnhealthy(ctx, service, err); err != nil {
		return fmt.Errorf("%s: %w", service, err)
	}
	if o.journal.Processes == nil {
		o.journal.Processes = map[string]string{}
	}
	o.journal.Processes[service] = own.Process
	o.journal.Drained = appendMissing(o.journal.Drained, service)
	return o.save()
}

// servesAnew reports whether an instance was started since its drain, as by a maintainer script.
func (o *outage) servesAnew(r reading) bool {
	process, drained := o.journal.Processes[r.Service]
	return drained && r.Process != process && (r.Healthy || r.Serves)
}

// stop stops services in the given order.
func (o *outage) stop(ctx context.Context, services []string) error {
	instances, _ := o.Instances()
	for _, service := range services {
		if in := (model.Member{Services: instances}).Instance(service); in != nil && in.Healthy && !slices.Contains(o.journal.Served, service) {
			o.journal.Served = append(o.journal.Served, service)
		}
		o.journal.Stopped = append(slices.DeleteFunc(o.journal.Stopped, func(s string) bool { return s == service }), service)
		o.journal.Restarted = appendMissing(o.journal.Restarted, service)
		if err := o.save(); err != nil {
			return err
		}
		var r host.Result
		err := atCrashPoint("host-stop", func() (err error) {
			r, err = o.System.Stop(ctx, service)
			return resultError(r, finalIfRefused(err))
		})
		if o.forget(service); err != nil {
			return err
		}
		if r.Killed != "" && !slices.Contains(o.options.Ignore, pass.FindingUnit) && !slices.Contains(o.options.Ignore, model.IgnoreUnhealthy) {
			return uncleanStop(service, r.Killed)
		}
	}
	return nil
}

// start starts every stopped service and runs the pending after-start commands, even if one fails. It returns
// the first failure.
func (o *outage) start(ctx context.Context) (failed error) {
	if len(o.journal.Stopped)+len(o.journal.Started) == 0 {
		return nil
	}
	services := slices.Clone(o.journal.Stopped)
	slices.Reverse(services)
	var owed []string
	for _, service := range appendMissing(services, o.journal.Started...) {
		err := o.startOne(ctx, service)
		if err == nil {
			if err = o.runAfterStart(ctx, service, healthWaitOf(o.options)); err != nil {
				owed, err = append(owed, service), fmt.Errorf("%s: %w", service, err)
			}
		}
		if retryable(err) {
			return err
		} else if err != nil && failed == nil {
			failed = failure(o.withLog(ctx, service, err.Error()))
		}
	}
	o.journal.Stopped, o.journal.Served, o.journal.Started = nil, nil, owed
	return cmp.Or(o.save(), failed)
}

// startOne starts a service if this outage has stopped it.
func (o *outage) startOne(ctx context.Context, service string) error {
	if !slices.Contains(o.journal.Stopped, service) {
		return nil
	}
	defer o.forget(service)
	return atCrashPoint("host-start", func() error {
		r, err := o.System.Start(ctx, service)
		if model.KindOf(err) == model.NotFound { // the service is no longer managed
			return nil
		}
		return resultError(r, finalIfRefused(err))
	})
}

// oweAfterStart marks every service's after-start command as pending, because a reboot or the operator may have
// started the service.
func (o *outage) oweAfterStart(ctx context.Context) error {
	services, err := o.Host.Services(ctx)
	for _, s := range services {
		if slices.Contains(s.Commands, string(manifest.AfterStart)) {
			o.journal.Started = appendMissing(o.journal.Started, s.Name)
		}
	}
	if err != nil || len(o.journal.Started) == 0 {
		return err
	}
	return o.save()
}

func appendMissing(list []string, names ...string) []string {
	for _, name := range names {
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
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

// undrain runs the pending undrain of every service, and repeats a failing one until its timeout.
func (o *outage) undrain(ctx context.Context) error {
	services, err := o.Host.Services(ctx)
	if err != nil {
		return err
	}
	for _, s := range slices.Backward(services) {
		j, err := o.readJournal(s.Name)
		if err != nil {
			return err
		} else if j.Undrain == "" {
			continue
		}
		err = o.await(ctx, s.Timeout, "the undrain of "+s.Name, func() (bool, error) {
			return false, atCrashPoint("host-undrain", func() error { return o.runCurrent(ctx, s.Name, manifest.Undrain) })
		})
		if err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		if err := durable.Remove(o.journalPath(s.Name)); err != nil {
			return err
		}
	}
	return nil
}
