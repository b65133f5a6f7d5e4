package fsm

import (
	"fmt"

	"github.com/theseusd/theseus/model"
)

// The commands of the backup schedule.
const (
	OpBackupSchedule   Op = "backup.schedule"
	OpBackupUnschedule Op = "backup.unschedule"
	OpBackupAttempt    Op = "backup.attempt"
)

// ScheduledBackups is the record of the backup schedule. Last and Kept remain when the schedule is removed,
// so that a later schedule's retention limit also covers the earlier backups.
type ScheduledBackups struct {
	Schedule *model.BackupSchedule `json:"schedule,omitempty"`
	By       string                `json:"by,omitempty"`
	Since    string                `json:"since,omitempty"`
	Last     *model.Backup         `json:"last,omitempty"`
	Kept     []string              `json:"kept,omitempty"` // names of the retained backups, newest first
	Failure  *model.BackupFailure  `json:"failure,omitempty"`
	Attempts int                   `json:"attempts,omitempty"` // total number of recorded attempts
}

// BackupSchedule sets the schedule.
type BackupSchedule struct {
	Schedule model.BackupSchedule `json:"schedule"`
	By       string               `json:"by"`
}

// BackupUnschedule removes the schedule.
type BackupUnschedule struct{}

// BackupAttempt records a scheduled backup, or the failure to make one.
type BackupAttempt struct {
	After  int           `json:"after"`            // the value of ScheduledBackups.Attempts when this attempt began
	Backup *model.Backup `json:"backup,omitempty"` // nil if it failed
	Member string        `json:"member"`           // the name of the member that made the attempt
	Error  string        `json:"error,omitempty"`
}

var keyScheduledBackups = []byte("scheduled-backups")

func backupScheduleOps() map[Op]op {
	return map[Op]op{
		OpBackupSchedule:   with(scheduleBackups, BackupSchedule{Schedule: model.BackupSchedule{Every: "1d", Keep: 1}}).from(7),
		OpBackupUnschedule: with(unscheduleBackups, BackupUnschedule{}).from(7),
		OpBackupAttempt:    with(recordBackupAttempt, BackupAttempt{Error: "sample"}).from(7),
	}
}

// ScheduledBackups returns the record of the backup schedule, which is empty if there never was one.
func (v *View) ScheduledBackups() (ScheduledBackups, error) {
	s, _, err := get[ScheduledBackups](v.tx, bucketRecords, keyScheduledBackups)
	return s, err
}

func changeScheduledBackups(e entry, change func(*ScheduledBackups) error) error {
	s, err := NewView(e.tx).ScheduledBackups()
	if err != nil {
		return err
	}
	if err := change(&s); err != nil {
		return err
	}
	return e.put(bucketRecords, keyScheduledBackups, s)
}

// scheduleBackups sets the schedule. It keeps Since if the times are unchanged, so that setting the same
// schedule again does not restart its interval.
func scheduleBackups(e entry, c BackupSchedule) error {
	if c.Schedule.Keep < 1 {
		return ErrInvalid
	}
	if err := closeGap(e, model.GapBackupSchedule, ""); err != nil {
		return err
	}
	return changeScheduledBackups(e, func(s *ScheduledBackups) error {
		if old := s.Schedule; old == nil || old.Every != c.Schedule.Every || old.At != c.Schedule.At {
			s.Since = e.at
		}
		s.Schedule, s.By = &c.Schedule, c.By
		return nil
	})
}

func unscheduleBackups(e entry, _ BackupUnschedule) error {
	return changeScheduledBackups(e, func(s *ScheduledBackups) error {
		if s.Schedule == nil {
			return ErrNotFound
		}
		s.Schedule, s.By, s.Since, s.Failure = nil, "", "", nil
		return nil
	})
}

// recordBackupAttempt records the result of a scheduled backup. It trims Kept only after a successful backup,
// so the last good one is never dropped.
func recordBackupAttempt(e entry, c BackupAttempt) error {
	return changeScheduledBackups(e, func(s *ScheduledBackups) error {
		if s.Schedule == nil || s.Attempts != c.After {
			return ErrConflict
		}
		s.Attempts++
		if c.Backup != nil {
			kept := append([]string{c.Backup.Name}, s.Kept...)
			s.Last, s.Kept, s.Failure = c.Backup, kept[:min(len(kept), s.Schedule.Keep)], nil
			return nil
		}
		if s.Failure == nil {
			s.Failure = &model.BackupFailure{Since: e.at}
		}
		s.Failure.Attempts++
		s.Failure.At, s.Failure.Member, s.Failure.Error = e.at, c.Member, c.Error
		return nil
	})
}

func wordsOfBackupSchedule(c BackupSchedule) string {
	when := "every " + c.Schedule.Every
	if c.Schedule.At != "" {
		when = "at " + c.Schedule.At
	}
	return fmt.Sprintf("scheduled backups %s, keeping %d", when, c.Schedule.Keep)
}
