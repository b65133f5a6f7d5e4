package api

import (
	"errors"
	"net/http"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/backup"
)

func (a *API) getBackupSchedule(http.Header, *http.Request) (int, any, error) {
	status, err := fsm.Find(a.Store, backup.ScheduleStatus, time.Now())
	return http.StatusOK, shownBackupSchedule{status, fsm.BackupScheduleState(status.BackupSchedule).String()}, err
}

func (a *API) putBackupSchedule(h http.Header, r *http.Request) (int, any, error) {
	requested := model.BackupSchedule{Keep: backup.DefaultKeep}
	if err := rest.ReadStrict(r, &requested); err != nil {
		return 0, nil, err
	}
	schedule, err := backup.NormalizeSchedule(requested)
	if err != nil {
		return 0, nil, model.Problemf(model.Malformed, "%v", err).About("backups", "schedule")
	}
	if err := a.access.Write(r, fsm.OpBackupSchedule, fsm.BackupSchedule{Schedule: schedule, By: rest.User(r)}); err != nil {
		return 0, nil, err
	}
	return a.getBackupSchedule(h, r)
}

func (a *API) deleteBackupSchedule(_ http.Header, r *http.Request) (int, any, error) {
	err := a.access.Write(r, fsm.OpBackupUnschedule, fsm.BackupUnschedule{})
	if errors.Is(err, fsm.ErrNotFound) {
		err = backup.ErrNoSchedule()
	}
	return http.StatusOK, rest.Empty{}, err
}
