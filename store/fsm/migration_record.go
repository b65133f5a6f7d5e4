package fsm

import (
	"encoding/json"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/export"
)

// The record of the data's migrations outlasts the upgrades that ran them. It is first stored at its first change. Every
// upgrade makes such a change, so until then the cluster version is still the one at which the record begins.

var keyMigrations = []byte("migrations")

// MigrationRecord returns the record of the data's migrations. It is the zero value below DataLevel.
func (v *View) MigrationRecord() (model.MigrationRecord, error) {
	r, stored, err := get[model.MigrationRecord](v.tx, bucketRecords, keyMigrations)
	if stored || err != nil {
		return r, err
	}
	cluster, _, err := get[model.Cluster](v.tx, bucketRecords, keyCluster)
	if behaviourAt(cluster.Level).recordsMigrations {
		r.Since = cluster.Version
	}
	return r, err
}

// changeMigrationRecord changes the record, if the cluster keeps one.
func changeMigrationRecord(e entry, change func(model.MigrationRecord) model.MigrationRecord) error {
	r, err := NewView(e.tx).MigrationRecord()
	if err != nil || r.Since == "" {
		return err
	}
	return e.put(bucketRecords, keyMigrations, change(r))
}

// recordUnfinished records that an upgrade's migrations have left the data in two forms. A task converts no data.
func recordUnfinished(e entry, u *model.Upgrade, names ...string) error {
	for _, m := range u.Archive.Migrations {
		if m.Phase == model.Task || m.Service != "" || !slices.Contains(names, m.Name) {
			continue
		}
		if err := recordMigration(e, u, m.Name, model.MigrationPartial); err != nil {
			return err
		}
	}
	return nil
}

func recordMigration(e entry, u *model.Upgrade, name string, state model.MigrationState) error {
	one := model.RecordedMigration{Name: name, Version: u.Archive.Version, State: state}
	if m := u.Archive.Migration(name); m != nil && state != model.MigrationPending {
		one.Undo = m.Undo
	}
	return changeMigrationRecord(e, func(r model.MigrationRecord) model.MigrationRecord {
		return release.SetMigration(r, one)
	})
}

// recordJobResult records the result of an upgrade's migration job that has ended.
func recordJobResult(e entry, u *model.Upgrade, j *model.Job) error {
	switch {
	case j.State != model.JobDone, j.OfService() != nil:
		return nil
	case j.Migration.Undo:
		return recordMigration(e, u, j.Action, model.MigrationPending)
	}
	return recordMigration(e, u, j.Action, model.MigrationDone)
}

// recordRequired records the migrations that an upgrade's version needs, and that the data has not had.
// They stay on record after a rollback, because any later version needs them too.
func recordRequired(e entry, u *model.Upgrade) error {
	if !kind.Of(u).MovesCluster {
		return nil
	}
	return changeMigrationRecord(e, func(r model.MigrationRecord) model.MigrationRecord {
		// The upgrade may have run migrations before the cluster began to keep the record.
		left := u.Archive
		left.Migrations = lists.Without(left.Migrations, func(m model.Migration) bool {
			return slices.Contains(u.Migrated, m.Name)
		})
		return release.RequireMigrations(r, left)
	})
}

// recordAbandoned is like recordRequired for an upgrade that is deleted, perhaps without a start. A package that was
// only staged counts if a member runs its version, or a later one.
func recordAbandoned(e entry, u *model.Upgrade) error {
	members, err := NewView(e.tx).Members()
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(members, func(m model.Member) bool { return !older(m.Version, u.Archive.Version) }) {
		return nil
	}
	return recordRequired(e, u)
}

// visitMigrationRecord visits the backup's record of the kind export.Migrations, if the cluster keeps one.
func (v *View) visitMigrationRecord(do func(key, value []byte) error) error {
	r, err := v.MigrationRecord()
	if err != nil || r.Since == "" {
		return err
	}
	value, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return do([]byte(export.MigrationsKey), value)
}

// restoreMigrationRecord replaces the record with that of the restore in progress.
func restoreMigrationRecord(e entry, from model.BackupHeader, version string) error {
	place := export.Record{Bucket: export.Migrations, Key: []byte(export.MigrationsKey)}.Place()
	backedUp, _, err := get[model.MigrationRecord](e.tx, bucketRestore, place)
	if err != nil {
		return err
	}
	return changeMigrationRecord(e, func(model.MigrationRecord) model.MigrationRecord {
		return release.RestoredMigrations(backedUp, from, version)
	})
}
