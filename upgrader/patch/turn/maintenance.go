package turn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// The code in maintenance*.go takes this host out of service for an operator's work, keeps it out, and brings it back.

// Maintenance carries out the maintenances of one host.
type Maintenance struct {
	*local.Config
	executor  *agent.Executor
	baselines *Keeper
	inventory *Inventory

	task    *agent.Task // used by the main loop only
	serving atomic.Bool // the task has found that the host may be back in service
}

// NewMaintenance returns an Maintenance.
func NewMaintenance(e *agent.Executor, baselines *Keeper, inventory *Inventory) *Maintenance {
	return &Maintenance{Config: e.Config, executor: e, baselines: baselines, inventory: inventory}
}

// outage adds the steps of a maintenance.
type outage struct {
	*agent.Outage
	baselines *Keeper
	inventory *Inventory
}

func (a *Maintenance) withOutage(ctx context.Context, t *agent.Task, options model.Options, do func(*outage) error) error {
	return t.WithOutage(ctx, "maintenance "+t.OwnMaintenance().ID, options, func(o *agent.Outage) error {
		return do(&outage{o, a.baselines, a.inventory})
	})
}

// Maintain takes this host into its maintenance, keeps it there, or takes it out. The main loop calls it in each iteration. The work
// runs as a separate task, because a paused run may exist at the same time.
func (a *Maintenance) Maintain(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	m, stage := p.MaintenanceOf(a.Self.ID), ""
	if m != nil {
		stage = m.ID + " " + string(m.Step)
	}
	if t := a.task; t != nil && t.Stage != stage {
		if !t.Discard() {
			return false, nil
		}
		a.task = nil
	}
	if stage == "" {
		return false, nil
	}
	if a.task == nil {
		a.serving.Store(false)
		a.task = a.executor.StartTask(ctx, p, nil, "", stage, a.maintain)
	}
	next := fsm.MaintenanceStep{ID: m.ID, Member: m.Member, From: m.Step, To: m.Step}
	switch t := a.task; {
	case t.Running():
		why := t.Waiting()
		next.Serving = a.serving.Load()
		if why == nil {
			return false, nil
		}
		recorded := *why == m.Why && next.Serving == m.Serving
		betweenWaits := *why == "" && m.Step != model.MaintenanceEntered
		if recorded || betweenWaits {
			return false, nil
		}
		next.Why = *why
	case t.Err != nil, t.Used && time.Since(t.Ended) > agent.AnswerAge: // the task was cancelled, or its result is too old to be recorded
		a.task = nil
		return false, nil
	case m.Step == model.MaintenanceEntering:
		next.To, next.Why, t.Used = model.MaintenanceEntered, *t.Waiting(), true
	default:
		next.To, t.Used = "", true
	}
	return true, ledger.IgnoreConflict(a.Propose(ctx, fsm.OpMaintenanceStep, next))
}

// maintain enters or exits the maintenance, and retries until it succeeds or an operator gives it up.
func (a *Maintenance) maintain(ctx context.Context, t *agent.Task) error {
	m := *t.OwnMaintenance()
	// The maintenance may be meant to repair an unhealthy service.
	options := model.Options{Exclude: m.Exclude, Ignore: []string{model.IgnoreUnhealthy}}
	if m.IgnoreQuorum {
		options.Ignore = append(options.Ignore, model.IgnoreQuorum)
	}
	if m.Step == model.MaintenanceEntered {
		return a.stayOut(ctx, t, options)
	}
	move := (*outage).exit
	if m.Step == model.MaintenanceEntering {
		move = (*outage).enter
	} else {
		for _, in := range t.Members[a.Self.ID].Services {
			t.Monitor.Forget(in.Service) // the operator's restarts are not crashes
		}
	}
	var explained time.Time
	var drained []string // the services that this task has drained; a reboot may have undone earlier drains
	for noted := m.Step == model.MaintenanceEntering; ; {
		err := a.withOutage(ctx, t, options, func(o *outage) error {
			if !noted {
				if err := o.OweAfterStart(ctx); err != nil {
					return err
				}
				noted = true
			}
			o.Journal.Drained = drained
			err := move(o, ctx)
			drained = o.Journal.Drained
			return err
		})
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		if time.Since(explained) > 10*a.Poll { // limit the rate: the error text may differ each time, and each change is a log write
			t.Announce(ledger.Brief(err))
			explained = time.Now()
		}
		if err := sleep.OrErr(ctx, a.Poll); err != nil {
			return err
		}
	}
}

// enter takes the host out of service. On success it leaves a warning, or "", as the task's reason for waiting.
func (o *outage) enter(ctx context.Context) error {
	if strays := o.System.StrayManifests(); len(strays) > 0 {
		return step.Failure(strays[0] + ": rename or remove it")
	}
	m := o.OwnMaintenance()
	out, err := o.wholeHost(ctx, m.Stop)
	if err != nil {
		return err
	}
	if err := o.mayEnter(ctx, out); err != nil {
		return err
	}
	if err := o.takeOutNotingUnits(ctx, out); err != nil {
		return err
	}
	o.inventory.RecordNow(ctx) // earlier changes are not the work of this maintenance
	neighbours := o.Estate().Rule(lease.Lease{Maintenance: m}, lease.Seen{}).Neighbours(m.Member)
	others := slices.DeleteFunc(slices.Concat(o.Successors()), func(id string) bool {
		return slices.Contains(m.Exclude, id) || m.Beside && !neighbours[id]
	})
	warnings := append(o.describeUnprotected(ctx), o.baselines.FaultsOf(ctx, o.Members, others)...)
	if err := o.mayEnter(ctx, out); err != nil { // a drain may take minutes
		return err
	}
	warnings = slices.Concat(o.DescribeStranded(ctx, out.Services), o.describeUnasked(), o.Journal.Warnings, warnings)
	if m.Stop {
		unheld, err := o.stopAndHold(ctx, out.Services)
		if err != nil {
			return err
		}
		warnings = append(warnings, unheld...)
	}
	o.SetWaiting(strings.Join(warnings, "; "))
	return nil
}

// stopAndHold stops services, and keeps them from starting. It returns a warning for each that it cannot hold.
func (o *outage) stopAndHold(ctx context.Context, services []string) (warnings []string, err error) {
	if err := o.Stop(ctx, services); err != nil {
		return nil, err
	}
	for _, service := range services {
		if err := step.FinalIfRefused(o.System.Hold(ctx, service)); step.Retryable(err) {
			return nil, err
		} else if err != nil {
			warnings = append(warnings, fmt.Sprintf("a reboot would start %s for a moment: %v", service, err))
		}
	}
	return warnings, nil
}

// describeUnprotected names the services that have a recipe, and are not registered.
func (o *outage) describeUnprotected(ctx context.Context) (all []string) {
	found, err := o.System.Check(ctx, model.HostRun{Reboot: model.RebootNever})
	if err != nil {
		return []string{"it is unknown whether it has services that are not registered: " + ledger.Brief(err)}
	}
	for _, f := range found {
		if f.Name == patch.FindingUnprotected && f.Severity == model.Soft {
			all = append(all, f.What)
		}
	}
	return all
}

// describeUnasked names the instances for which safe-to-stop was skipped because they are unhealthy.
func (o *outage) describeUnasked() (all []string) {
	instances, _ := o.Monitor.Instances()
	for _, in := range instances {
		if !in.Healthy && !slices.Contains(o.Journal.Served, in.Service) {
			all = append(all, fmt.Sprintf("%s was not asked whether it can spare the host, because it was unhealthy (%s)", in.Service, in.Reason))
		}
	}
	return all
}

// mayEnter returns an error unless the gate's checks pass and the cluster confirms the maintenance.
func (o *outage) mayEnter(ctx context.Context, out agent.Scope) error {
	if err := o.StartIfClosed(ctx, o.Gate(ctx, out, false)); err != nil {
		return err
	}
	return o.confirmMaintenance(ctx)
}

// confirmMaintenance is needed because, after a restart, the local record may still show a maintenance that is over.
func (o *outage) confirmMaintenance(ctx context.Context) error {
	m := o.OwnMaintenance()
	stands := func(p ledger.Picture) bool {
		now := p.MaintenanceOf(o.Self.ID)
		return now != nil && now.ID == m.ID && now.Step == m.Step
	}
	if current, err := o.Confirm(ctx, stands); !current {
		return cmp.Or(err, errors.New("the cluster has no quorum"))
	}
	return nil
}

// wholeHost returns the scope of all services and theseusd. If ordered is set, the services are in stop
// order, which requires asking systemd.
func (o *outage) wholeHost(ctx context.Context, ordered bool) (out agent.Scope, err error) {
	if out.Member = true; ordered {
		needs, err := o.System.Needs(ctx, "")
		out.Services = needs.Services
		return out, err
	}
	all, err := o.Host.Services(ctx)
	for _, s := range all {
		out.Services = append(out.Services, s.Name)
	}
	return out, err
}

func (o *outage) exit(ctx context.Context) error {
	if err := o.Start(ctx); err != nil {
		return err
	}
	if _, _, err := o.Monitor.ProbeAll(ctx); err != nil {
		return err
	}
	if err := o.checkNoWorse(ctx); err != nil {
		return err
	}
	if err := o.Undrain(ctx); err != nil {
		return err
	}
	o.inventory.RecordNow(ctx) // only a change that is recorded during the maintenance gets its reason
	return nil
}

// checkNoWorse returns a failure if the host is worse off than at the entry. A stopped unit does not count, nor a
// changed mount without a reboot, since the operator has probably meant that.
func (o *outage) checkNoWorse(ctx context.Context) error {
	before := o.Journal.Entered
	if before == nil {
		return nil
	}
	now, err := o.System.Condition(ctx)
	if err != nil {
		return err
	}
	var faults []string
	for _, loss := range now.Losses(*before) {
		_, mount := before.Mounts[loss.Name]
		meant := loss.Kind == condition.Stopped && !now.Booting || mount && now.BootID == before.BootID
		if loss.Kind != condition.Warning && !meant {
			faults = append(faults, loss.Text)
		}
	}
	if len(faults) == 0 {
		return nil
	}
	return step.Failure(fmt.Sprintf("the host is worse off than before its maintenance: %s; repair that, "+
		"or accept it with `theseus host give-up %s`", natural.List(faults, 10), o.Self.Name))
}
