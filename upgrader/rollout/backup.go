package rollout

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/policy"
)

// unbacked: this run goes to another release line, which cannot be rolled back
// once it is completed, and no backup was made for it yet.
// For services the manifest decides.
func unbacked(v Situation) bool {
	if v.U.OfServices() {
		service, _ := BackupHost(v.whole, v.hosts)
		return service != ""
	}
	if v.U.Options.Backup == model.BackupNone || v.U.BackupRun == v.U.Runs {
		return false
	}
	switch policy.Decide(v.U.From, v.U.Archive.Version, policy.Options{}).Rule {
	case policy.Unreadable, policy.Downgrade, policy.Equal, policy.Patch:
		return false
	}
	return true
}

// backupDue: all that is missing before members go is the backup.
func backupDue(v Situation) bool { return allChecked(v) && unbacked(v) && !overdue(v) }

// mayRoll: nothing is missing before members go.
func mayRoll(v Situation) bool {
	return allChecked(v) && !unbacked(v) && len(Unfinished(v.U, model.Expand)) == 0
}
