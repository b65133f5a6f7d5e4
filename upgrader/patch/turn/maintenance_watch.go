package turn

import (
	"cmp"
	"context"
	"slices"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// A reboot, a restart or a maintainer script may put a host back into service during its maintenance. This file
// notices that, and takes the host out again.

// stayOut runs until the maintenance ends. It keeps the task's reason for waiting equal to the maintenance's warning.
func (a *Maintenance) stayOut(ctx context.Context, t *agent.Task, options model.Options) error {
	const backInService = "it may serve clients again, and must not be taken down yet"
	report := func(serving bool, why string) {
		a.serving.Store(serving)
		t.Announce(why)
	}
	usual := t.OwnMaintenance().Why
	if t.OwnMaintenance().Serving {
		usual = ""
	}
	quiet := a.executor.NewTask(t.Picture, nil) // the waits of a drain are no warnings
	for warned := false; ; {
		err := a.withOutage(ctx, quiet, options, func(o *outage) error {
			back, err := o.servicesBack(ctx)
			if err != nil || len(back) == 0 {
				return err
			}
			if !warned {
				report(true, backInService)
			}
			return o.takeOutAgain(ctx, back)
		})
		if err == nil {
			report(false, usual)
		} else if !warned && ctx.Err() == nil { // the text may differ each time, and each change is a log write
			report(true, backInService+": "+ledger.Brief(err))
		}
		warned = err != nil
		if err := sleep.OrErr(ctx, agent.RestPolls*a.Poll); err != nil {
			return err
		}
	}
}

// takeOutAgain repeats the drain, the hand-over and the stop of the services in back.
func (o *outage) takeOutAgain(ctx context.Context, back []string) error {
	out, err := o.wholeHost(ctx, o.OwnMaintenance().Stop)
	if err != nil {
		return err
	}
	out = agent.Scope{Services: slices.DeleteFunc(out.Services, func(s string) bool { return !slices.Contains(back, s) })}
	if err := o.confirmMaintenance(ctx); err != nil {
		return err
	}
	if err := o.Gate(ctx, out, false); err != nil {
		return err
	}
	if err := o.TakeOut(ctx, out); err != nil {
		return err
	}
	out.Services = slices.DeleteFunc(out.Services, func(s string) bool { return !o.owesStop(s) })
	if len(out.Services) == 0 {
		return nil
	}
	if err := o.Gate(ctx, out, false); err != nil { // a drain may take minutes
		return err
	}
	_, err = o.stopAndHold(ctx, out.Services)
	return err
}

// owesStop reports whether a running service is to be stopped. That happens once after each boot, so that the
// operator can still start it for a test.
func (o *outage) owesStop(service string) bool {
	return o.OwnMaintenance().Stop && !slices.Contains(o.Journal.Restarted, service)
}

// servicesBack returns the services that run and may have clients.
func (o *outage) servicesBack(ctx context.Context) (back []string, err error) {
	undone, err := o.drainsUndone(ctx)
	if err != nil {
		return nil, err
	}
	if o.Journal.Daemon != o.Self.Boot {
		o.Journal.Restarted = nil
	}
	if undone {
		o.Journal.Daemon = o.Self.Boot
		o.Journal.Drained = nil
		if err := o.Save(); err != nil {
			return nil, err
		}
	}
	all, _, err := o.Monitor.ProbeAll(ctx)
	if step.Retryable(err) {
		return nil, err
	}
	for name, r := range all {
		undrained := slices.Contains(r.Commands, string(manifest.Drain)) && (!slices.Contains(o.Journal.Drained, name) || o.ServesAnew(r))
		leads := r.Leader && slices.Contains(r.Commands, string(manifest.HandOver)) && o.HostsOf(name) > 1
		if (r.Healthy || r.Serves) && (undrained || leads || o.owesStop(name)) {
			back = append(back, name)
		}
	}
	return back, nil
}

// drainsUndone reports whether the host may have rebooted, or a unit runs again that a drain has stopped.
func (o *outage) drainsUndone(ctx context.Context) (bool, error) {
	if o.Journal.Daemon != o.Self.Boot {
		return true, nil
	}
	if len(o.Journal.Quiet) == 0 || len(o.Journal.Drained) == 0 {
		return false, nil
	}
	now, err := o.System.Condition(ctx)
	return slices.ContainsFunc(o.Journal.Quiet, func(name string) bool { return now.Units[name].Well }), err
}

// takeOutNotingUnits is TakeOut for the entry. It records the host, and the units that the drains stop, such as
// keepalived. A host that cannot be recorded may enter all the same, since the maintenance may be meant to repair it.
func (o *outage) takeOutNotingUnits(ctx context.Context, out agent.Scope) error {
	before, unknown := o.System.Condition(ctx)
	if err := o.TakeOut(ctx, out); err != nil {
		return err
	}
	now, err := o.System.Condition(ctx)
	if err := cmp.Or(unknown, err); err != nil {
		o.Log.Warn("could not record the host for its maintenance", "error", err)
		before = condition.Condition{}
	} else if o.Journal.Entered == nil {
		o.Journal.Entered = &now
	}
	for _, loss := range now.Losses(before) {
		if loss.Kind == condition.Stopped {
			o.Journal.Quiet = local.AppendMissing(o.Journal.Quiet, loss.Name)
		}
	}
	o.Journal.Daemon = o.Self.Boot
	return o.Save()
}
