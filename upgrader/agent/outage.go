package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Outage takes services of this host out and brings them back, for a turn or a maintenance. It lasts for one
// task. Every method may be repeated.
type Outage struct {
	*Task
	Options model.Options
	Journal journal.Host
	// only is set in the turn of one service. Its package's manifest and its journal then apply, and Journal is unused.
	only *Single
}

// Single is the service of an outage that leaves the rest of the host alone.
type Single struct {
	Build   model.ServiceBuild
	Image   string // the package's image, whose manifest has the commands of this turn
	Journal journal.Service
	Before  ProbeAnswers // the last survey before the stop
}

// OutageOf returns the outage of one service. The caller reserves the instance, and reads its journal.
func (t *Task) OutageOf(s *Single) *Outage {
	return &Outage{Task: t, Options: t.Upgrade.Options, only: s}
}

// manifestOf returns a service with the manifest whose commands the outage runs.
func (o *Outage) manifestOf(ctx context.Context, service string) (host.Service, error) {
	s, err := o.Service(ctx, service)
	if o.isOnly(service) {
		s.Image = o.only.Image
		s.Commands = o.only.Build.Commands
		s.Timeout = o.only.Build.Timeout
	}
	return s, step.FinalIfRefused(err)
}

func (o *Outage) isOnly(service string) bool { return o.only != nil && o.only.Build.Name == service }

// about adds the name of a service to an error, unless the turn is that service's.
func (o *Outage) about(service string, err error) error {
	if err == nil || o.isOnly(service) {
		return err
	}
	return fmt.Errorf("%s: %w", service, err)
}

// at is AtCrashPoint for a step that the turns of services and of hosts share.
func (o *Outage) at(name string, effect func() error) error {
	if o.only != nil {
		return step.AtCrashPoint("service-"+name, effect)
	}
	return step.AtCrashPoint("host-"+name, effect)
}

// WithOutage runs do in an outage of the whole host, with the journal of the turn or maintenance that key names.
func (t *Task) WithOutage(ctx context.Context, key string, options model.Options, do func(*Outage) error) error {
	if t.WasRemoved() { // TidyHost has the host now
		return errors.New("this member was removed from the cluster")
	}
	select {
	case t.executor.hostBusy <- struct{}{}:
		defer func() { <-t.executor.hostBusy }()
	case <-ctx.Done():
		return ctx.Err()
	}
	j, err := t.Journals().ReadHost()
	if err != nil {
		return err
	}
	if j.Key != key {
		j = journal.Host{Key: key, Stopped: j.Stopped, Served: j.Served, Started: j.Started}
	}
	return do(&Outage{Task: t, Options: options, Journal: j})
}

// Scope lists the things that an outage stops: some services, each ahead of the services that it depends on, and
// also theseusd if Member is set.
type Scope struct {
	Services []string
	Member   bool
}

// Stop stops services in the given order.
func (o *Outage) Stop(ctx context.Context, services []string) error {
	instances, _ := o.Monitor.Instances()
	for _, service := range services {
		in := model.Member{Services: instances}.Instance(service)
		if in != nil && in.Healthy || o.stopsLate(service) {
			o.Journal.Served = local.AppendMissing(o.Journal.Served, service)
		}
		o.Journal.Stopped = append(slices.DeleteFunc(o.Journal.Stopped, func(s string) bool { return s == service }), service)
		o.Journal.Restarted = local.AppendMissing(o.Journal.Restarted, service)
		if err := o.Save(); err != nil {
			return err
		}
		var r host.Result
		err := step.AtCrashPoint("host-stop", func() (err error) {
			r, err = o.System.Stop(ctx, service)
			return step.ResultError(r, step.FinalIfRefused(err))
		})
		if o.Monitor.Forget(service); err != nil {
			return err
		}
		if err := o.CheckKilled(service, r.Killed); err != nil {
			return err
		}
	}
	return nil
}

// stopsLate reports whether a service was healthy before the installation, and was left running.
func (o *Outage) stopsLate(service string) bool {
	return o.Journal.Failure == "" && slices.Contains(o.Journal.Shield.Services, service)
}

// CheckKilled returns a failure if a service was killed during its stop. That ends the run, because the same kill
// could lose data on every host. Runs that may have to kill an unhealthy instance are exempt.
func (o *Outage) CheckKilled(name, how string) error {
	if how == "" || slices.Contains(o.Options.Ignore, service.FindingUnit) || slices.Contains(o.Options.Ignore, model.IgnoreUnhealthy) {
		return nil
	}
	return step.Failure(fmt.Sprintf("%s did not stop cleanly (%s), and may have lost data or requests: "+
		"check it, remove the cause, and start again, or accept that with --ignore unit", name, how))
}

// Start starts every stopped service and runs the pending after-start commands, even if one fails. It returns
// the first failure.
func (o *Outage) Start(ctx context.Context) (failed error) {
	if len(o.Journal.Stopped)+len(o.Journal.Started) == 0 {
		return nil
	}
	services := slices.Clone(o.Journal.Stopped)
	slices.Reverse(services)
	var owed []string
	for _, service := range local.AppendMissing(services, o.Journal.Started...) {
		if o.deferred(service) {
			owed = append(owed, service)
			continue
		}
		err := o.startOne(ctx, service)
		if err == nil {
			if err = o.RunAfterStart(ctx, service, HealthWaitOf(o.Options)); err != nil {
				owed, err = append(owed, service), fmt.Errorf("%s: %w", service, err)
			}
		}
		if step.Retryable(err) {
			return err
		} else if err != nil && failed == nil {
			failed = step.Detailed{Cause: err.Error(), Fault: o.FaultOf(ctx, service)}
		}
	}
	o.Journal.Stopped = slices.DeleteFunc(o.Journal.Stopped, func(service string) bool { return !o.deferred(service) })
	o.Journal.Served, o.Journal.Started = nil, owed
	return cmp.Or(o.Save(), failed)
}

func (o *Outage) deferred(service string) bool { return slices.Contains(o.Journal.Deferred, service) }

// startOne starts a service if this outage has stopped it.
func (o *Outage) startOne(ctx context.Context, service string) error {
	if !slices.Contains(o.Journal.Stopped, service) {
		return nil
	}
	defer o.Monitor.Forget(service)
	return step.AtCrashPoint("host-start", func() error {
		r, err := o.System.Start(ctx, service)
		if model.KindOf(err) == model.NotFound { // the service is no longer managed
			return nil
		}
		return step.ResultError(r, step.FinalIfRefused(err))
	})
}

// OweAfterStart marks every service's after-start command as pending, because a reboot or the operator may have
// started the service.
func (o *Outage) OweAfterStart(ctx context.Context) error {
	services, err := o.Host.Services(ctx)
	for _, s := range services {
		if local.Defines(s, manifest.AfterStart) {
			o.Journal.Started = local.AppendMissing(o.Journal.Started, s.Name)
		}
	}
	if err != nil || len(o.Journal.Started) == 0 {
		return err
	}
	return o.Save()
}

// Save writes the outage's journal.
func (o *Outage) Save() error {
	if o.only != nil {
		return o.Journals().WriteService(o.only.Build.Name, o.only.Journal)
	}
	return journal.Write(o.Journals().HostPath(), o.Journal)
}

// TidyHost starts the services that a turn or a maintenance has left stopped, for example because an
// operator gave it up. It calls settle before it removes the journal.
func (e *Executor) TidyHost(ctx context.Context, settle func(context.Context, journal.Host) error) error {
	select {
	case e.hostBusy <- struct{}{}:
		defer func() { <-e.hostBusy }()
	default:
		return nil
	}
	j, err := e.Journals().ReadHost()
	if err != nil || j.Key == "" {
		return err
	}
	if over, err := e.ConfirmEnd(ctx, func(p ledger.Picture) bool { return !e.HoldsHost(p) }); !over {
		return err
	}
	if j.Shield.Run != "" { // the package manager may still run
		if err := step.FinalIfRefused(e.System.Shield(ctx, j.Shield.Run, nil)); step.Retryable(err) {
			return err
		}
	}
	j.Deferred = nil
	o := &Outage{Task: e.NewTask(ledger.Picture{}, nil), Journal: j}
	if err := o.Start(ctx); step.Retryable(err) {
		return err
	} else if err != nil {
		e.Log.Warn("a service that was stopped for the work on this host did not start", "error", err)
	}
	if err := settle(ctx, o.Journal); err != nil {
		return err
	}
	return durable.Remove(e.Journals().HostPath())
}
