package patch

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// check builds the record of a run and collects its findings. order.Only holds names or IDs.
func (s *Service) check(ctx context.Context, order model.HostRun, o control.StartRequest, by string) (a control.Draft, err error) {
	if a.Picture, err = s.Look(); err != nil {
		return a, err
	}
	if err := s.checkOnly(ctx, a.Picture, order); err != nil {
		return a, err
	}
	if order.Only, err = findAll(a.Picture, order.Only); err != nil {
		return a, err
	}
	if order.UndoOf != "" {
		if order, o.Options, err = s.undoOfRun(a.Picture, order, o.Options); err != nil {
			return a, err
		}
	}
	var archive model.Archive
	if order.Offline {
		_, staged := a.Targeted(ctx)
		if archive, err = stagedDebs(ctx, staged, order); err != nil {
			return a, err
		}
	}
	archive.Hosts = &order
	archive.Confirmed = nil // a package of debs may be that of a failed patch
	return control.CheckDraft(ctx, s.Checker, a.Picture, archive, o, by)
}

// stagedDebs returns the staged package of debs. It fails if none is staged, or if the request names a
// different one. up may be nil.
func stagedDebs(ctx context.Context, up *model.Upgrade, order model.HostRun) (model.Archive, error) {
	switch {
	case order.Security:
		return model.Archive{}, model.Problemf(model.Malformed, "option \"security\": a package of debs does not say which of its debs are security updates: leave this option out")
	case !patch.IsPatch(up) || !up.Archive.Hosts.Offline:
		return model.Archive{}, model.Problemf(model.NotFound, "no package of debs is staged: use `theseus host patch FILE`, or stage it first")
	}
	return up.Archive, target.CheckRun(ctx, up)
}

// Plan is the dry run of Start. The hosts refresh their package lists, and keep no download.
func (s *Service) Plan(ctx context.Context, order model.HostRun, options []byte) (plan model.HostPlan, err error) {
	o, err := control.ParseStart(options, time.Now())
	if err != nil {
		return plan, err
	}
	a, err := s.check(ctx, order, o, "")
	if err != nil {
		return plan, err
	}
	if preflight.Refuse(a.Findings) == nil {
		plan = s.Agents.PlanHosts(ctx, a.Picture, a.Upgrade)
		a.Findings = slices.DeleteFunc(a.Findings, func(f model.Finding) bool { return f.Name == preflight.HeldUp }) // the plan has them anew
	}
	schedules, err := s.readSchedules()
	if err != nil {
		return plan, err
	}
	a.Findings = append(a.Findings, skippedFirst(a.Picture, a.Upgrade, schedules)...)
	elsewhere, err := s.installedElsewhere(a.Picture, a.Upgrade)
	if err != nil {
		return plan, err
	}
	a.Findings = append(a.Findings, elsewhere...)
	plan.Findings = append(append([]model.Finding{}, a.Findings...), plan.Findings...)
	plan.OK, plan.Hosts = preflight.Refuse(plan.Findings) == nil, append([]model.PlannedHost{}, plan.Hosts...)
	if plan.OK {
		plan.Confirm = planState(plan).String()
	}
	return plan, nil
}

// StartRun starts a patch or a reboot, with the same run options as an upgrade, and returns the ID of the run. It replaces a
// failed patch or reboot of the same hosts.
func (s *Service) StartRun(ctx context.Context, order model.HostRun, options []byte, by string) (id string, err error) {
	o, err := control.ParseStart(options, time.Now())
	if err != nil {
		return "", err
	}
	check := func() (control.Draft, error) { return s.check(ctx, order, o, by) }
	return control.StartDraft(check, func(d control.Draft) error {
		if err := s.bindToPlan(ctx, d); err != nil {
			return err
		}
		c := d.HostsStart()
		if order.UndoOf != "" {
			entries, err := s.undoEntries(d.Upgrade, s.Agents.PresentSuspects(ctx, d.Picture, d.Upgrade))
			if err != nil {
				return err
			}
			c.Withhold = entries
		}
		return s.Propose(ctx, fsm.OpHostsStart, c)
	})
}
