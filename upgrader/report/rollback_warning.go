package report

import "github.com/theseusd/theseus/model"

// rollbackWarning says that a rollback would leave migrated data to the previous version. It is "" if none would stay.
func rollbackWarning(up *model.Upgrade) string {
	if up.Completed || up.Back == model.BackDone || len(up.Archive.Migrations) == 0 {
		return ""
	}
	begun := up.Job != "" || len(up.Migrated) > 0 || migrationHasBegun(up)
	if !begun {
		return ""
	}
	for _, m := range up.Archive.Migrations {
		online := up.OfServices() && m.Phase != model.Offline // a rollback undoes only a service's offline migrations
		final := m.Phase == model.Migrate && !m.Undo
		if online || final {
			return "the migrated data is not converted back, and Theseus does not check that the previous version can read it"
		}
	}
	return ""
}
