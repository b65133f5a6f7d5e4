package hosts

import (
	"cmp"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/estatefile"
	"github.com/theseusd/theseus/internal/estate/hold"
	"github.com/theseusd/theseus/internal/estate/label"
	"github.com/theseusd/theseus/internal/estate/lease"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/internal/text/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file warns of those effects of an estate file that its difference does not show.

// warnOfEffects compares the planned estate with the present one.
func (a *applying) warnOfEffects(before ledger.Picture) error {
	if len(a.plan.Steps()) == 0 {
		return nil
	}
	a.p.Holds.Blackouts = nil
	for _, b := range a.after.Blackouts {
		a.p.Holds.Blackouts = append(a.p.Holds.Blackouts, hold.Blackout{Blackout: b})
	}
	a.warnOfFreedHosts(before)
	old, err := resolveSchedules(before, a.have.Schedules)
	if err != nil {
		return err
	}
	planned, err := resolveSchedules(a.p, a.after.Schedules)
	if err != nil {
		return err
	}
	for _, s := range planned {
		a.warnOfSchedule(s, scheduleNamed(old, s.Name))
		a.warnOfOverlap(s, planned)
	}
	for _, s := range old {
		if err := a.warnOfRuns(s, scheduleNamed(planned, s.Name)); err != nil {
			return err
		}
	}
	return nil
}

// resolveSchedules returns some schedules with only their windows and hosts.
func resolveSchedules(p ledger.Picture, schedules []model.PatchSchedule) (all []scheduleFacts, err error) {
	for _, one := range schedules {
		s := scheduleFacts{PatchScheduleStatus: model.PatchScheduleStatus{PatchSchedule: one}}
		s.Options = cmp.Or(s.Options, &model.PatchOptions{})
		s.first, s.others = label.Scheduled(one, p.Members, p.Labels)
		s.open, err = window.Parse(s.Window)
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

// warnOfFreedHosts names the hosts that lose a blackout or a source of alerts, unless another takes its place.
func (a *applying) warnOfFreedHosts(before ledger.Picture) {
	warn := func(section, name, on string, held []string) {
		freed := those(hostsOn(before, on), func(id string) bool { return !slices.Contains(held, id) })
		if len(freed) > 0 {
			a.plan.Warn(section, name, "it will no longer hold "+rollout.Names(freed, a.p.Members))
		}
	}
	for _, old := range before.Holds.Blackouts {
		var held []string
		from := slices.MaxFunc([]time.Time{a.now, timetext.Stored(old.From)}, time.Time.Compare)
		for _, b := range a.p.Holds.Blackouts {
			onlyMoved := b.Name == old.Name && old.State(a.now) == model.BlackoutPlanned
			if onlyMoved || b.State(from) == model.BlackoutActive {
				held = append(held, hostsOn(a.p, b.On)...)
			}
		}
		if old.State(a.now) != model.BlackoutEnded {
			warn(model.SectionBlackouts, old.Name, old.On, held)
		}
	}
	for _, old := range before.Holds.Sources {
		var held []string
		for _, source := range a.after.Alerts {
			if source.Name == old.Name || source.Query == old.Query {
				held = append(held, hostsOn(a.p, source.On)...)
			}
		}
		warn(model.SectionAlerts, old.Name, old.On, held)
	}
}

// warnOfSchedule takes a schedule as planned, and as it is now. old is nil for a new one.
func (a *applying) warnOfSchedule(s scheduleFacts, old *scheduleFacts) {
	warn := func(text string) { a.plan.Warn(model.SectionSchedules, s.Name, text) }
	changes := old == nil || !sameSchedule(old.PatchSchedule, s.PatchSchedule)
	if changes && !s.nextFree(a.p, a.now).After(a.now) {
		warn("its window is open, so a patch can start at once")
	}
	if old == nil {
		return
	}
	if old.Options.RequireApproval && !s.Options.RequireApproval {
		warn("an update no longer needs an approval, even in an open run")
	}
	if exposed := exposedBy(s, *old); len(exposed) > 0 {
		warn(rollout.Names(exposed, a.p.Members) + " will get updates that no first host has tried")
	}
	if lost := those(slices.Concat(old.first, old.others), func(id string) bool { return !s.selects(id) }); len(lost) > 0 {
		warn("it will no longer patch " + rollout.Names(lost, a.p.Members))
	}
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
	for _, up := range a.p.Runs() {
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
		follows := !sameSchedule(s.PatchSchedule, planned.PatchSchedule) && c.Changes(up)
		if follows || c.Stop || len(c.Drop) > 0 {
			warn(lease.Title(up) + " is open: " + c.Note)
		}
	}
	return nil
}
