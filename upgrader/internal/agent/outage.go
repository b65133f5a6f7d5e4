package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
)

// outage takes services of this host out and brings them back, for a turn or a maintenance. It lasts for one
// task. Every method may be repeated.
type outage struct {
	worker
	options model.Options
	journal hostJournal
	// only is set in the turn of one service. Its package's manifest and its journal then apply, and there is no hostJournal.
	only *turn
}

// manifestOf returns a service with the manifest whose commands the outage runs.
func (o *outage) manifestOf(ctx context.Context, service string) (host.Service, error) {
	s, err := o.service(ctx, service)
	if o.isOnly(service) {
		s.Image = o.only.image
		s.Commands = o.only.build.Commands
		s.Timeout = o.only.build.Timeout
	}
	return s, finalIfRefused(err)
}

func (o *outage) isOnly(service string) bool { return o.only != nil && o.only.build.Name == service }

// about adds the name of a service to an error, unless the turn is that service's.
func (o *outage) about(service string, err error) error {
	if err == nil || o.isOnly(service) {
		return err
	}
	return fmt.Errorf("%s: %w", service, err)
}

// at is atCrashPoint for a step that the turns of services and of hosts share.
func (o *outage) at(step string, effect func() error) error {
	if o.only != nil {
		return atCrashPoint("service-"+step, effect)
	}
	return atCrashPoint("host-"+step, effect)
}

func defines(s host.Service, c manifest.Command) bool { return slices.Contains(s.Commands, string(c)) }

// command runs a command of a service's manifest. It does nothing if the manifest lacks the command.
func (a *Agent) command(ctx context.Context, s host.Service, c manifest.Command) error {
	if !defines(s, c) {
		return nil
	}
	r, err := a.Host.Run(ctx, s.Name, s.Image, c)
	return resultError(r, finalIfRefused(cmp.Or(err, ctx.Err())))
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

// runCurrent is command for a service's current manifest.
func (a *Agent) runCurrent(ctx context.Context, service string, c manifest.Command) error {
	s, err := a.service(ctx, service)
	if err != nil {
		return finalIfRefused(err)
	}
	return a.command(ctx, s, c)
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
		if err := o.checkKilled(service, r.Killed); err != nil {
			return err
		}
	}
	return nil
}

// checkKilled returns a failure if a service was killed during its stop. That ends the run, because the same kill
// could lose data on every host. Runs that may have to kill an unhealthy instance are exempt.
func (o *outage) checkKilled(service, how string) error {
	if how == "" || slices.Contains(o.options.Ignore, pass.FindingUnit) || slices.Contains(o.options.Ignore, model.IgnoreUnhealthy) {
		return nil
	}
	return failure(fmt.Sprintf("%s did not stop cleanly (%s), and may have lost data or requests: "+
		"check it, remove the cause, and start again, or accept that with --ignore unit", service, how))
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
