package fsm

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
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
	Remove   string               `json:"remove,omitempty" level:"9"` // the name of the schedule to remove
}

// PatchAttempt records the result of the scheduled patch in one opening of the maintenance window, and queues a
// notification. It is refused if a patch has already started in that opening, unless that patch may be retried.
type PatchAttempt struct {
	Attempt  model.PatchAttempt `json:"attempt"`
	Notice   *model.Notice      `json:"notice,omitempty"`
	Schedule string             `json:"schedule,omitempty" level:"9"` // its name, from EstateLevel on
	// Ready only records that the cause of the last refusal is gone.
	Ready bool `json:"ready,omitempty" level:"10"`
}

// scheduleKey returns the key of a patch schedule. The default schedule has the name "".
func scheduleKey(name string) []byte {
	return []byte(strings.TrimSuffix("patch-schedule/"+name, "/"))
}

// PatchSchedules returns all patch schedules, sorted by name.
func (v *View) PatchSchedules() (all []model.PatchScheduleStatus, err error) {
	return listPrefix[model.PatchScheduleStatus](v.tx, bucketRecords, scheduleKey(""))
}

// PatchSchedule returns the default patch schedule, or nil.
func (v *View) PatchSchedule() (*model.PatchScheduleStatus, error) { return v.namedSchedule("") }

func (v *View) namedSchedule(name string) (*model.PatchScheduleStatus, error) {
	s, ok, err := get[model.PatchScheduleStatus](v.tx, bucketRecords, scheduleKey(name))
	if err != nil || !ok {
		return nil, err
	}
	return &s, nil
}

// schedulePatches applies a PatchSchedule. It keeps the last attempt, so that setting a schedule again does
// not start a second patch in the same window.
func schedulePatches(e entry, c PatchSchedule) error {
	name := c.Remove
	if c.Schedule != nil {
		name = c.Schedule.Name
	}
	old, err := NewView(e.tx).namedSchedule(name)
	switch {
	case err != nil:
		return err
	case c.Schedule == nil && old == nil:
		return ErrNotFound
	}
	if c.Schedule == nil || old != nil && !bakesAlike(old.PatchSchedule, *c.Schedule) {
		if err := e.tx.Bucket(bucketRecords).Delete(progressKey(name)); err != nil {
			return err
		}
	}
	if c.Schedule == nil {
		if err := retireApprovals(e, name); err != nil {
			return err
		}
		return e.drop(bucketRecords, scheduleKey(name))
	}
	s := model.PatchScheduleStatus{PatchSchedule: *c.Schedule, By: c.By, Since: e.at}
	if old != nil {
		s.Last = old.Last
	}
	return e.put(bucketRecords, scheduleKey(name), s)
}

// nextTry returns the Upgrade.ScheduledTry of the next patch in the opening that ends at closes. It returns ErrConflict
// if that opening allows no further patch.
func nextTry(e entry, name, closes string) (int, error) {
	b, levelErr := behaviourIn(e.tx)
	s, err := NewView(e.tx).namedSchedule(name)
	if err := cmp.Or(levelErr, err); err != nil {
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
	}
	up, err := NewView(e.tx).Run(s.Last.Upgrade)
	if err != nil {
		return 0, err
	}
	if b.retriesPatches && patch.Retriable(up) {
		return up.ScheduledTry + 1, nil
	}
	progress, err := NewView(e.tx).ScheduleProgress(name)
	if err != nil || progress.In(closes).GoesOn {
		return 1, err
	}
	return 0, ErrConflict
}

func notePatchAttempt(e entry, c PatchAttempt) error {
	if c.Ready {
		return noteReady(e, c.Schedule)
	}
	if _, err := nextTry(e, c.Schedule, c.Attempt.Closes); err != nil {
		return err
	}
	s, err := NewView(e.tx).namedSchedule(c.Schedule)
	if err != nil {
		return err
	}
	if n := c.Notice; n != nil {
		n.At = e.at
		if err := e.changeOutbox(nil, func(b *OutboxRecord) bool { return b.Add(*n) }); err != nil {
			return err
		}
	}
	if err := noteOpening(e, c.Schedule, c.Attempt.Closes); err != nil {
		return err
	}
	c.Attempt.At = e.at
	s.Last = &c.Attempt
	return e.put(bucketRecords, scheduleKey(c.Schedule), s)
}

func describePatchSchedule(c PatchSchedule) string {
	switch {
	case c.Schedule == nil:
		return strings.TrimSpace("removed the patch schedule " + c.Remove)
	case c.Schedule.HasOptions():
		all, _ := json.Marshal(c.Schedule) // cannot fail for this type
		return "scheduled patches with " + string(all)
	case c.Schedule.Security:
		return "scheduled security patches for " + c.Schedule.Window
	}
	return "scheduled patches for " + c.Schedule.Window
}
