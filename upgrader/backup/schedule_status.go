package backup

import (
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

const (
	firstRetry = 10 * time.Second // doubles with each failure
	lastRetry  = 15 * time.Minute
	// maxSkew is how far in the future a recorded time may be. A later time came from a wrong clock, and
	// waiting for it would suspend the backups.
	maxSkew = time.Hour
)

// Due returns when the next backup is due: immediately for the first, and otherwise at the first scheduled
// time after the last good backup. One backup therefore makes up for any number of missed times. The record
// must hold a schedule.
func Due(r fsm.ScheduledBackups, now time.Time) (time.Time, error) {
	since := timetext.Stored(r.Since).Truncate(time.Second) // truncate to whole seconds, the precision of Backup.Made
	if r.Last == nil || timetext.Stored(r.Last.Made).Sub(now) > maxSkew {
		if since.After(now) {
			return now, nil
		}
		return since, nil
	}
	return after(*r.Schedule, since, timetext.Stored(r.Last.Made))
}

// NextAttempt returns Due, or the time of the retry after a failure.
func NextAttempt(r fsm.ScheduledBackups, now time.Time) (time.Time, error) {
	if r.Failure == nil || timetext.Stored(r.Failure.At).Sub(now) > maxSkew {
		return Due(r, now)
	}
	failed := timetext.Stored(r.Failure.At)
	retry := failed.Add(min(firstRetry<<min(r.Failure.Attempts-1, 10), lastRetry))
	regular, err := after(*r.Schedule, timetext.Stored(r.Since).Truncate(time.Second), failed)
	if regular.Before(retry) {
		return regular, err
	}
	return retry, err
}

// ErrNoSchedule returns the error for a cluster that has no backup schedule.
func ErrNoSchedule() error {
	return model.Problemf(model.NotFound, "no backups are scheduled: `theseus backup schedule set --every 1d` schedules them").About("backups", "schedule")
}

// ScheduleStatus returns the schedule with its results, or ErrNoSchedule.
func ScheduleStatus(v *fsm.View, now time.Time) (model.BackupScheduleStatus, error) {
	r, err := v.ScheduledBackups()
	if err != nil {
		return model.BackupScheduleStatus{}, err
	}
	if r.Schedule == nil {
		return model.BackupScheduleStatus{}, ErrNoSchedule()
	}
	next, err := NextAttempt(r, now)
	return model.BackupScheduleStatus{BackupSchedule: *r.Schedule, By: r.By, Since: r.Since,
		Next: next.UTC().Format(time.RFC3339), Last: r.Last, Failure: r.Failure}, err
}

// ScheduleIssues returns an issue if scheduled backups are failing, and one if the last backup has no second copy.
func ScheduleIssues(v *fsm.View) ([]string, error) {
	r, err := v.ScheduledBackups()
	switch {
	case err != nil || r.Schedule == nil:
		return nil, err
	case r.Failure != nil:
		return []string{fmt.Sprintf("backups: the scheduled backup failed on %s (%s since %s): %s; it is retried, see `theseus backup schedule show`",
			r.Failure.Member, model.Counted(r.Failure.Attempts, "attempt"), r.Failure.Since, r.Failure.Error)}, nil
	case r.Last != nil && r.Last.Alone != "":
		return []string{fmt.Sprintf("backups: the last scheduled backup has no second copy (%s); `theseus backup get %s FILE` downloads it", r.Last.Alone, r.Last.Name)}, nil
	}
	return nil, nil
}

// LastGood returns the time of the newest backup of any kind, or the zero time.
func LastGood(v *fsm.View) (last time.Time, err error) {
	others, err := v.Backups()
	if err != nil {
		return last, err
	}
	if len(others) > 0 {
		last = timetext.Stored(others[0].Made)
	}
	r, err := v.ScheduledBackups()
	if r.Last != nil && timetext.Stored(r.Last.Made).After(last) {
		last = timetext.Stored(r.Last.Made)
	}
	return last, err
}
