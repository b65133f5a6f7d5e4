package replay

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// scenarioCare covers a backup schedule that fails once, the resulting trouble, and a profile restore.
func scenarioCare(int) []fsm.Command {
	failed := model.Notice{ID: "failed", Type: model.NoticeBackupFailed, About: model.NoticeData{Trouble: "failed"}}
	return []fsm.Command{
		fsm.New(fsm.OpBackupSchedule, fsm.BackupSchedule{Schedule: model.BackupSchedule{Every: "1d", Keep: 1}, By: "admin"}),
		fsm.New(fsm.OpBackupAttempt, fsm.BackupAttempt{Backup: &model.Backup{Name: "first"}, Member: "n1"}),
		fsm.New(fsm.OpBackupAttempt, fsm.BackupAttempt{After: 1, Member: "n1", Error: "drill"}),
		fsm.New(fsm.OpTroublesPut, fsm.TroublesPut{Open: []model.Trouble{{ID: failed.ID, Type: failed.Type}}, Notices: []model.Notice{failed}}),
		fsm.New(fsm.OpBackupAttempt, fsm.BackupAttempt{After: 2, Backup: &model.Backup{Name: "second"}, Member: "n1"}),
		fsm.New(fsm.OpBackupUnschedule, fsm.BackupUnschedule{}),
		fsm.New(fsm.OpProfilesRestore, fsm.ProfilesRestore{Profiles: []model.Profile{{Name: "restored", Params: map[string]any{"k": 1}}}}),
	}
}
