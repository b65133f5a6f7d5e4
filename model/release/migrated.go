package release

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
)

// This file compares the migrations that a cluster's data has had with those that a version needs. It is pure.
//
// A migration is known by its name. A run counts for every release of the same release line, since patches repeat the
// migrations of their line, and for all earlier releases. A later line may use the name for new work.

// HasMigrated reports whether the data has had the named migration of a release. Without a record it is always true.
func HasMigrated(r model.MigrationRecord, name, version string) bool {
	has := !OlderTheseus(r.Since, version)
	for _, m := range r.Migrations {
		switch {
		case m.Name != name:
		case m.State == model.MigrationDone:
			has = has || covers(m.Version, version)
		case covers(version, m.Version):
			return false
		}
	}
	return has
}

// UnfinishedMigrations returns the recorded migrations that a version needs, and that the data has not had.
func UnfinishedMigrations(r model.MigrationRecord, version string) []model.RecordedMigration {
	var all []model.RecordedMigration
	for _, m := range r.Migrations {
		if m.State != model.MigrationDone && !OlderTheseus(version, m.Version) {
			all = append(all, m)
		}
	}
	return all
}

// UnmetMigrations returns the migrations that a package's version needs, and that neither the data has had nor the package brings.
func UnmetMigrations(r model.MigrationRecord, a model.Archive) []model.RecordedMigration {
	var all []model.RecordedMigration
	for _, m := range UnfinishedMigrations(RequireMigrations(r, a), a.Version) {
		if a.Migration(m.Name) == nil {
			all = append(all, m)
		}
	}
	return all
}

// RequireMigrations returns r with the migrations that a package names or brings as pending, unless r has them already.
// Tasks convert no data, so they are never pending.
func RequireMigrations(r model.MigrationRecord, a model.Archive) model.MigrationRecord {
	if a.Rules != nil {
		for _, name := range slices.Sorted(maps.Keys(a.Rules.Migrations)) {
			r = require(r, name, a.Rules.Migrations[name])
		}
	}
	for _, m := range a.Migrations {
		if m.Phase != model.Task {
			r = require(r, m.Name, a.Version)
		}
	}
	return r
}

func require(r model.MigrationRecord, name, version string) model.MigrationRecord {
	listed := slices.ContainsFunc(r.Migrations, func(m model.RecordedMigration) bool {
		return m.Name == name && SameLine(m.Version, version)
	})
	if listed || HasMigrated(r, name, version) {
		return r
	}
	return SetMigration(r, model.RecordedMigration{Name: name, Version: version, State: model.MigrationPending})
}

// SetMigration returns r with a migration's new state. A finished run also settles the unfinished ones that it counts for.
func SetMigration(r model.MigrationRecord, m model.RecordedMigration) model.MigrationRecord {
	var all []model.RecordedMigration
	placed := false
	for _, old := range r.Migrations {
		settled := m.State == model.MigrationDone && old.State != model.MigrationDone && covers(m.Version, old.Version)
		switch {
		case old.Name != m.Name:
			all = append(all, old)
		case old.Version == m.Version:
			all = append(all, m)
			placed = true
		case !settled:
			all = append(all, old)
		}
	}
	if !placed {
		all = append(all, m)
	}
	r.Migrations = all
	return r
}

// MigrationsAhead returns the migrations of releases after version that have converted data, as before a rollback.
func MigrationsAhead(r model.MigrationRecord, version string) []model.RecordedMigration {
	var all []model.RecordedMigration
	for _, m := range r.Migrations {
		if m.State == model.MigrationPartial && OlderTheseus(version, m.Version) {
			all = append(all, m)
		}
	}
	return all
}

// RestoredMigrations returns the record of a backup's data in a cluster at version. r is the backup's own record, or the zero value.
func RestoredMigrations(r model.MigrationRecord, backup model.BackupHeader, version string) model.MigrationRecord {
	if r.Since == "" {
		return model.MigrationRecord{Since: backup.Version}
	}
	r.Migrations = slices.Clone(r.Migrations)
	for i, m := range r.Migrations {
		if m.State == model.MigrationDone && OlderTheseus(version, m.Version) {
			r.Migrations[i].State = model.MigrationPartial // this cluster writes the old form again
		}
	}
	if OlderTheseus(backup.Version, version) {
		gap := model.VersionGap{From: backup.Version, To: version}
		if r.Unchecked != nil {
			gap.From = r.Unchecked.From
		}
		r.Unchecked = &gap
	}
	return r
}

// covers reports whether a run of the migration of release ran counts for the release needed.
func covers(ran, needed string) bool {
	return !OlderTheseus(ran, needed) || SameLine(ran, needed)
}
