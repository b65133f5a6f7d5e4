package patch

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file warns of those effects of an estate file that its difference does not show.

// warnOfEffects compares the planned estate with the present one.
func (a *applying) warnOfEffects() error {
	if len(a.plan.Steps()) == 0 {
		return nil
	}
	before, err := a.readGuards()
	if err != nil {
		return err
	}
	after, err := a.plannedGuards()
	if err != nil {
		return err
	}
	guardChange{before: before, after: after, now: a.now, warn: a.plan.Warn}.compare()
	a.noteWindows(after)
	for _, s := range after.schedules {
		old := scheduleNamed(before.schedules, s.Name)
		changes := old == nil || !sameSchedule(old.inUTC(), s.PatchSchedule)
		if changes && !s.nextFree(after.Picture, a.now).After(a.now) {
			a.plan.Warn(model.SectionSchedules, s.Name, "its window is open, so a patch can start at once")
		}
		a.warnOfOverlap(s, after.schedules)
		if changes && len(s.first) > 0 {
			a.plan.Note(model.SectionSchedules, s.Name, a.reliance(a.ctx, after.Picture, s.first))
		}
	}
	for _, s := range before.schedules {
		if err := a.warnOfRuns(s, scheduleNamed(after.schedules, s.Name)); err != nil {
			return err
		}
	}
	return nil
}

// inUTC returns the schedule as an estate file has it.
func (s scheduleFacts) inUTC() model.PatchSchedule {
	s.Window = inUTC(s.Window)
	return s.PatchSchedule
}

// plannedGuards returns the guards that the cluster will have.
func (a *applying) plannedGuards() (g guards, err error) {
	g.Picture = a.p
	g.Holds.Blackouts = nil
	for _, b := range a.after.Blackouts {
		g.Holds.Blackouts = append(g.Holds.Blackouts, lease.Blackout{Blackout: b})
	}
	g.Holds.Sources = nil
	for _, source := range a.after.Alerts {
		g.Holds.Sources = append(g.Holds.Sources, lease.AlertSource{AlertSource: source.AlertSource})
	}
	entries, err := a.Withheld()
	if err != nil {
		return g, err
	}
	g.withheld = patch.WithheldVersions(those(entries, func(w model.Withheld) bool { return !w.ByHand() }))
	for _, q := range a.after.Withheld {
		g.withheld = append(g.withheld, estatefile.VersionOf(q))
	}
	g.schedules, err = resolveSchedules(g.Picture, a.after.Schedules)
	return g, err
}

// resolveSchedules returns some schedules with only their windows and hosts.
func resolveSchedules(p ledger.Picture, schedules []model.PatchSchedule) (all []scheduleFacts, err error) {
	for _, one := range schedules {
		s := scheduleFacts{PatchScheduleStatus: model.PatchScheduleStatus{PatchSchedule: one}}
		s.Options = cmp.Or(s.Options, &model.PatchOptions{})
		s.first, s.others = label.Scheduled(one, p.Members, p.Labels)
		s.open, err = timetext.ParseWindow(s.Window)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

func scheduleNamed(all []scheduleFacts, name string) *scheduleFacts {
	if i := slices.IndexFunc(all, func(s scheduleFacts) bool { return s.Name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

// exposedBy returns the hosts that follow first hosts in the schedule other, and that s patches without following any.
func exposedBy(s, other scheduleFacts) []string {
	if other.Options.First == "" {
		return nil
	}
	return those(other.others, func(id string) bool { return slices.Contains(s.first, id) || s.Options.First == "" && s.selects(id) })
}

func (a *applying) warnOfOverlap(s scheduleFacts, all []scheduleFacts) {
	warn := func(text string) { a.plan.Warn(model.SectionSchedules, s.Name, text) }
	for _, other := range all {
		exposed := exposedBy(s, other)
		unapproved := exposed
		if !s.Options.RequireApproval {
			unapproved = those(other.others, s.selects)
		}
		title := estatefile.Title(model.SectionSchedules, other.Name)
		guards := other.Options.RequireApproval && !slices.Contains(s.Options.Ignore, model.IgnoreUnapproved)
		switch {
		case guards && len(unapproved) > 0:
			warn("it will leave out " + rollout.Names(unapproved, a.p.Members) + ", where " + title + " requires an approval")
		case len(exposed) > 0:
			warn("it bypasses the first hosts of " + title + " on " + rollout.Names(exposed, a.p.Members))
		}
	}
}

// warnOfRuns says what becomes of a schedule's open runs and approvals. planned is nil if the schedule is pruned.
func (a *applying) warnOfRuns(s scheduleFacts, planned *scheduleFacts) error {
	warn := func(text string) { a.plan.Warn(model.SectionSchedules, s.Name, text) }
	if planned == nil && s.Options.RequireApproval {
		warn("its approvals will count for no later run")
	}
	for _, up := range a.p.Runs {
		if !worksFor(up, s.Name) {
			continue
		}
		if planned == nil {
			stop := "theseus run stop " + target.Short(up.ID)
			warn(lease.Title(up) + " goes on in the old window, " + up.Options.Window + ": end it with `" + stop + "`")
			continue
		}
		c, err := amendment(a.p, up, planned.PatchSchedule)
		if err != nil {
			return err
		}
		follows := !sameSchedule(s.inUTC(), planned.PatchSchedule) && c.Changes(up)
		if follows || c.Stop || len(c.Drop) > 0 {
			warn(lease.Title(up) + " is open: " + c.Note)
		}
	}
	return nil
}
