package metrics

import (
	"time"

	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/backup"
)

// backups adds the last good backup and the schedule, from the replicated records.
func (s scrape) backups(v *fsm.View) error {
	last, err := backup.LastGood(v)
	if err != nil {
		return err
	}
	s.timestamp("backup_last_success_timestamp_seconds", "Creation time of the newest backup of any kind.", last)
	record, err := v.ScheduledBackups()
	if err != nil || record.Schedule == nil {
		return err
	}
	failures := 0
	if record.Failure != nil {
		failures = record.Failure.Attempts
	}
	s.gauge("backup_failed_attempts", "Failed attempts since the last successful scheduled backup.", float64(failures))
	due, err := backup.Due(record, time.Now())
	if err == nil {
		s.timestamp("backup_due_timestamp_seconds", "Time at which the next scheduled backup is due, counted from the last successful one.", due)
	}
	return err
}
