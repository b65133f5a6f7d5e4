package report

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// migratedDataStays reports whether a rollback leaves the changes of some migration to the previous version.
func migratedDataStays(up *model.Upgrade) bool {
	return slices.ContainsFunc(up.Archive.Migrations, func(m model.Migration) bool {
		if up.OfServices() {
			return m.Phase != model.Offline // a rollback undoes only a service's offline migrations
		}
		return m.Phase == model.Migrate && !m.Undo
	})
}

// rollbackWarning says that a rollback would leave migrated data to the previous version. It is "" if none would stay.
func rollbackWarning(up *model.Upgrade) string {
	if up.Completed || up.Back == model.BackDone || !migratedDataStays(up) {
		return ""
	}
	if up.Job == "" && len(up.Migrated) == 0 && !migrationHasBegun(up) {
		return ""
	}
	return "the migrated data is not converted back, and Theseus does not check that the previous version can read it"
}

// dataAfterRollback says what a rollback does to the changes of the migrations that have begun.
func dataAfterRollback(up *model.Upgrade) string {
	const unchecked = "Theseus does not check that the previous version can read them"
	stays := migratedDataStays(up)
	offline := len(up.Archive.MigrationsOf(model.Offline)) > 0
	switch {
	case stays && offline && up.Outage != nil:
		return "the offline ones are taken back; the changes of the other phases stay, and " + unchecked
	case stays:
		return "changes that cannot be undone stay, and " + unchecked
	case offline:
		return "the data fits the previous version"
	}
	return "their changes are undone"
}
