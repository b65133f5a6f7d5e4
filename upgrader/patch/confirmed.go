package patch

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
)

// plannedEffect is the part of a host's plan that a confirmation covers. Leaders, and so the order, change by themselves.
type plannedEffect struct {
	Packages, Restarts, Staying []string
	Reboot, First               bool
}

// planState returns the state that binds the start of a plan.
func planState(plan model.HostPlan) confirm.State {
	effects := map[string]plannedEffect{}
	for _, h := range plan.Hosts {
		e := plannedEffect{Restarts: slices.Concat(h.Restart, h.Others), Reboot: h.Reboot, First: h.First}
		for _, one := range h.Packages {
			e.Packages = append(e.Packages, one.Name+" "+one.From+" "+one.To)
		}
		if h.Undo != nil {
			for _, stays := range h.Undo.Stays {
				e.Staying = append(e.Staying, stays.Packages...)
			}
		}
		slices.Sort(e.Packages)
		slices.Sort(e.Restarts)
		slices.Sort(e.Staying)
		effects[h.Name] = e
	}
	return confirm.Of(confirm.Plan, "", effects)
}

// bindToPlan refuses a draft whose plan is not the confirmed one. The hosts choose their updates later, and again when the
// run is repeated, so a patch also gets the list of those that it may install.
func (s *Service) bindToPlan(ctx context.Context, d control.Draft) error {
	shown, bound := confirm.Pending(ctx)
	if !bound || shown.Kind != confirm.Plan {
		return nil
	}
	plan := s.Agents.PlanHosts(ctx, d.Picture, d.Upgrade)
	if err := preflight.Refuse(plan.Findings); err != nil {
		return err
	}
	if planState(plan) != shown {
		return shown.Changed()
	}
	if patch.Updates(d.Upgrade) {
		d.Upgrade.Archive.Confirmed = model.ConfirmedUpdatesOf(plan)
	}
	return nil
}

// callStates returns the states that bind the buttons of some calls.
func (f facts) callStates(calls []model.OperatorCall) confirm.Set {
	set, estate := confirm.Set{}, f.Estate()
	for _, call := range calls {
		if up := f.ByID(call.Run); up != nil {
			set.Add(fsm.RunState(confirm.Resume, up))
			set.Add(fsm.RunState(confirm.Unstage, up))
			set.Add(report.AlertsState(f.Picture, up))
		}
		if call.Version != "" {
			set.Add(fsm.WithheldState(call.Version, f.withheld))
		}
		if call.Wait == nil {
			continue
		}
		for _, name := range call.Wait.Hosts {
			if s := fsm.LeaseState(name, estate); s.Value != confirm.None {
				set.Add(s)
			}
		}
	}
	return set
}
