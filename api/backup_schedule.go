package api

import (
	"errors"
	"net/http"
	"time"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/backup"
)

// backupScheduleRoutes manages the cluster's backup schedule.
type backupScheduleRoutes struct {
	records records
	access  *access.Control
}

func (a *backupScheduleRoutes) get(http.Header, *http.Request) (int, any, error) {
	status, err := fsm.Find(a.records, backup.ScheduleStatus, time.Now())
	return http.StatusOK, shownBackupSchedule{status, fsm.BackupScheduleState(status.BackupSchedule).String()}, err
}

func (a *backupScheduleRoutes) put(h http.Header, r *http.Request) (int, any, error) {
	requested := model.BackupSchedule{Keep: backup.DefaultKeep}
	if err := rest.ReadStrict(r, &requested); err != nil {
		return 0, nil, err
	}
	schedule, err := backup.NormalizeSchedule(requested)
	if err != nil {
		return 0, nil, model.Problemf(model.Malformed, "%v", err).About("backups", "schedule")
	}
	if err := a.write(r, fsm.OpBackupSchedule, fsm.BackupSchedule{Schedule: schedule, By: rest.User(r)}); err != nil {
		return 0, nil, err
	}
	return a.get(h, r)
}

func (a *backupScheduleRoutes) delete(_ http.Header, r *http.Request) (int, any, error) {
	err := a.write(r, fsm.OpBackupUnschedule, fsm.BackupUnschedule{})
	if errors.Is(err, fsm.ErrNotFound) {
		err = backup.ErrNoSchedule()
	}
	return http.StatusOK, rest.Empty{}, err
}

func (a *backupScheduleRoutes) write(r *http.Request, op fsm.Op, body any) error {
	if err := requireCommand(a.records, op, "scheduling backups"); err != nil {
		return err
	}
	return a.access.Write(r, op, body)
}
