package fsm

import (
	"reflect"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// UpgradePause stops new steps from starting. Run is the run whose hold-after option caused the pause, or 0
// if a user requested it.
type UpgradePause struct {
	ID   string `json:"id"`
	By   string `json:"by"`
	Run  int    `json:"run"`
	Note string `json:"note"`
}

// UpgradeResume ends a pause. With Ignore, from protocol level 10 on, it adds to that option of a working run, paused or not.
type UpgradeResume struct {
	ID     string `json:"id"`
	Note   string `json:"note"`
	Ignore string `json:"ignore,omitempty" level:"10"`
	// Alerts replaces model.Options.Alerts, with one in each line.
	Alerts string `json:"alerts,omitempty" level:"11"`
}

// UpgradeAbort ends an upgrade after the current step.
type UpgradeAbort struct {
	ID   string `json:"id"`
	By   string `json:"by"`
	Note string `json:"note"`
}

// UpgradeSchedule schedules a start, or cancels it if Schedule is nil. It is a compare-and-set on the
// previous schedule.
type UpgradeSchedule struct {
	ID       string          `json:"id"`
	Before   *model.Schedule `json:"before,omitempty"`
	Schedule *model.Schedule `json:"schedule,omitempty"`
	Note     string          `json:"note"`
	Dropped  bool            `json:"dropped,omitempty" level:"8"` // the start was missed; Note says why
}

// ScheduleDue starts a scheduled upgrade, if the schedule is unchanged.
type ScheduleDue struct {
	ID       string           `json:"id"`
	Schedule model.Schedule   `json:"schedule"`
	Members  []model.Progress `json:"members"` // the plan
	Note     string           `json:"note"`
}

// controlOps returns the operators' commands for an upgrade, except rollback.
func controlOps() map[Op]op {
	ref, order, due := UpgradeRef{ID: "sample"}, UpgradeSchedule{ID: "sample"}, ScheduleDue{ID: "sample"}
	return map[Op]op{
		OpUpgradePause:    with(pauseUpgrade, UpgradePause{ID: "sample"}),
		OpUpgradeResume:   with(resumeUpgrade, UpgradeResume{ID: "sample"}),
		OpUpgradeStop:     with(stopUpgrade, ref),
		OpUpgradeAbort:    with(abortUpgrade, UpgradeAbort{ID: "sample"}).from(4),
		OpUpgradeSchedule: with(scheduleUpgrade, order),
		OpUpgradeOrder:    with(scheduleUpgrade, order).from(4),
		OpRunOrder:        with(scheduleUpgrade, order).from(5),
		OpScheduleDue:     with(startScheduled, due),
		OpOrderDue:        with(startScheduled, due).from(4),
		OpRunDue:          with(startScheduled, due).from(5),
	}
}

func pauseUpgrade(e entry, c UpgradePause) error {
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	return changeUpgrade(e.about(model.LinePause), c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase.Status() != "working" || u.Paused != nil || c.Run != 0 && u.Runs != c.Run {
			return ErrConflict
		}
		u.Paused = &model.Pause{By: c.By, Since: e.at, HoldAfter: c.Run != 0 && b.typedState}
		u.Held = max(u.Held, c.Run)
		return updateHold(e, u)
	})
}

func resumeUpgrade(e entry, c UpgradeResume) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		accepts := c.Ignore != "" && u.Phase.Status() == "working"
		if u.Paused == nil && !accepts {
			return ErrConflict
		}
		if accepts && !slices.Contains(u.Options.Ignore, c.Ignore) {
			u.Options.Ignore = append(slices.Clone(u.Options.Ignore), c.Ignore)
		}
		if c.Alerts != "" {
			u.Options.Alerts = strings.Split(c.Alerts, "\n")
		}
		u.Paused, u.Wait = nil, model.Wait{}
		return updateHold(e, u)
	})
}

func stopUpgrade(e entry, c UpgradeRef) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase.Status() != "working" {
			return ErrConflict
		}
		u.Stop = true
		return nil
	})
}

func abortUpgrade(e entry, c UpgradeAbort) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase.Status() != "working" {
			return ErrConflict
		}
		u.Stop, u.Asked = true, c.By
		return nil
	})
}

func scheduleUpgrade(e entry, c UpgradeSchedule) error {
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase != model.PhaseStaged && u.Phase != model.PhaseFailed || !reflect.DeepEqual(u.Schedule, c.Before) {
			return ErrConflict
		}
		u.Schedule = c.Schedule
		switch {
		case c.Schedule != nil && b.typedState:
			u.ScheduleState = &model.ScheduleState{Made: e.at}
		case c.Dropped:
			setScheduleIssues(u, c.Note)
		default:
			setScheduleIssues(u)
		}
		return nil
	})
}

// startScheduled starts a scheduled upgrade. It refuses if the schedule was cancelled in the meantime, so
// that nothing starts after a confirmed cancellation.
func startScheduled(e entry, c ScheduleDue) error {
	err := changeRecord(e, c.ID, func(u *model.Upgrade) error {
		if u.Schedule == nil || !reflect.DeepEqual(*u.Schedule, c.Schedule) {
			return ErrConflict
		}
		return nil
	})
	if err != nil {
		return err
	}
	return startUpgrade(e, UpgradeStart{ID: c.ID, Options: c.Schedule.Options, Members: c.Members, Note: c.Note, By: c.Schedule.By})
}

// setScheduleIssues records the issues of a scheduled start. It does nothing for a schedule made at an
// earlier protocol level, which keeps its issues in the transcript.
func setScheduleIssues(u *model.Upgrade, issues ...string) {
	if u.ScheduleState != nil {
		u.ScheduleState = &model.ScheduleState{Made: u.ScheduleState.Made, Issues: issues}
	}
}
