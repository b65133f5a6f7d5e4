package fsm

import (
	"cmp"
	"encoding/json"

	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm/outbox"
)

// The commands of the patch schedule.
const (
	OpPatchSchedule Op = "patch.schedule"
	OpPatchAttempt  Op = "patch.attempt"
)

// PatchSchedule sets the schedule, or removes it if Schedule is nil.
type PatchSchedule struct {
	Schedule *model.PatchSchedule `json:"schedule,omitempty"`
	By       string               `json:"by"`
}

// PatchAttempt records the result of the scheduled patch in one opening of the maintenance window, and queues a
// notification. It is refused if a patch has already started in that opening, unless that patch may be retried.
type PatchAttempt struct {
	Attempt model.PatchAttempt `json:"attempt"`
	Notice  *model.Notice      `json:"notice,omitempty"`
}

var keyPatchSchedule = []byte("patch-schedule")

// PatchSchedule returns the patch schedule, or nil.
func (v *View) PatchSchedule() (*model.PatchScheduleStatus, error) {
	s, ok, err := get[model.PatchScheduleStatus](v.tx, bucketRecords, keyPatchSchedule)
	if err != nil || !ok {
		return nil, err
	}
	return &s, nil
}

// schedulePatches applies a PatchSchedule. It keeps the last attempt, so that setting a schedule again does
// not start a second patch in the same window.
func schedulePatches(e entry, c PatchSchedule) error {
	old, err := NewView(e.tx).PatchSchedule()
	switch {
	case err != nil:
		return err
	case c.Schedule == nil && old == nil:
		return ErrNotFound
	case c.Schedule == nil:
		return e.drop(bucketRecords, keyPatchSchedule)
	}
	s := model.PatchScheduleStatus{PatchSchedule: *c.Schedule, By: c.By, Since: e.at}
	if old != nil {
		s.Last = old.Last
	}
	return e.put(bucketRecords, keyPatchSchedule, s)
}

// nextTry returns the Upgrade.ScheduledTry of the next patch in the opening that ends at closes. It returns ErrConflict
// if that opening allows no further patch.
func nextTry(e entry, closes string) (int, error) {
	b, levelErr := behaviourIn(e.tx)
	s, scheduleErr := NewView(e.tx).PatchSchedule()
	up, err := NewView(e.tx).Upgrade()
	if err := cmp.Or(levelErr, scheduleErr, err); err != nil {
		return 0, err
	}
	if s == nil {
		return 0, ErrConflict
	}
	first := s.Last == nil || s.Last.Closes != closes || s.Last.Upgrade == ""
	switch {
	case first && !b.retriesPatches:
		return 0, nil
	case first:
		return 1, nil
	case b.retriesPatches && hostrun.Retriable(up) && up.ID == s.Last.Upgrade:
		return up.ScheduledTry + 1, nil
	}
	return 0, ErrConflict
}

func notePatchAttempt(e entry, c PatchAttempt) error {
	if _, err := nextTry(e, c.Attempt.Closes); err != nil {
		return err
	}
	s, err := NewView(e.tx).PatchSchedule()
	if err != nil {
		return err
	}
	if n := c.Notice; n != nil {
		n.At = e.at
		if err := e.changeOutbox(nil, func(b *outbox.Box) bool { return b.Add(*n) }); err != nil {
			return err
		}
	}
	c.Attempt.At = e.at
	s.Last = &c.Attempt
	return e.put(bucketRecords, keyPatchSchedule, s)
}

func describePatchSchedule(c PatchSchedule) string {
	switch {
	case c.Schedule == nil:
		return "removed the patch schedule"
	case c.Schedule.HasOptions():
		all, _ := json.Marshal(c.Schedule) // cannot fail for this type
		return "scheduled patches with " + string(all)
	case c.Schedule.Security:
		return "scheduled security patches for " + c.Schedule.Window
	}
	return "scheduled patches for " + c.Schedule.Window
}
