package rollout

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
)

// needsBackup reports whether this run still needs a backup. A minor or major upgrade does, and so does any that
// converts data, because they cannot be rolled back after completion. For services, the manifest decides.
func needsBackup(v Situation) bool {
	if !v.kind().MovesCluster {
		service, _ := BackupHost(v.whole, v.Members)
		return service != ""
	}
	if v.U.Options.Backup == model.BackupNone || v.U.BackupRun == v.U.Runs {
		return false
	}
	switch release.Decide(v.U.From, v.U.Archive.Version, release.Options{}).Rule {
	case release.Unreadable, release.Downgrade, release.Equal, release.Patch:
		return ConvertsData(v.U)
	}
	return true
}

// backupDue reports whether the checks have passed and the backup is missing.
func backupDue(v Situation) bool { return allChecked(v) && needsBackup(v) && !overdue(v) }

// mayRoll reports whether checks, backup and expand migrations are all done.
func mayRoll(v Situation) bool {
	return allChecked(v) && DataChecked(v.whole) && !needsBackup(v) && len(Unfinished(v.U, model.Expand)) == 0
}
