package api

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestMismatch_FindsMigrationsSinceBackup(t *testing.T) {
	const before, made, later = "2026-03-01T00:00:00Z", "2026-03-02T00:00:00Z", "2026-03-03T00:00:00Z"
	hop := func(from, to string, migrations ...model.Migration) model.Upgrade {
		return model.Upgrade{From: from, Phase: model.PhaseFinished, Started: before, Archive: model.Archive{Version: to, Migrations: migrations}}
	}
	job := func(state model.JobState, ended string) []model.Job {
		return []model.Job{{Action: "form", State: state, Ended: ended, Migration: &model.JobMigration{}}}
	}
	form := model.Migration{Name: "form"}
	service, held, late := hop("1.0.0", "1.2.0"), hop("1.2.0", "1.3.0", form), hop("1.2.0", "1.3.0", form)
	service.Archive.Services = []model.ServiceBuild{{Name: "kv"}}
	held.Migrated, late.Migrated, late.Started = []string{"form"}, []string{"form"}, later
	type upgrades = []model.Upgrade
	for _, c := range []struct {
		name, version, cluster string // the case's name, and the backup's version and cluster ID; the running cluster is c at 1.2.0
		here, history          upgrades
		jobs                   []model.Job
		want                   string
	}{
		{name: "same version", version: "1.2.0", here: upgrades{hop("1.1.0", "1.2.0", form)}, jobs: job(model.JobDone, before)},
		{name: "other jobs", version: "1.2.0", jobs: []model.Job{{Action: "verify", State: model.JobRunning}}},
		{name: "no migration between", version: "1.0.0", here: upgrades{hop("1.1.0", "1.2.0"), hop("1.0.0", "1.1.0"), hop("0.9.0", "1.0.0", form)}},
		{name: "newer backup, judged by its history", version: "1.3.0", history: upgrades{hop("1.2.0", "1.3.0")}},
		{name: "made after the migration of a held upgrade", version: "1.2.0", cluster: "c", here: upgrades{held}},
		{name: "migration between", version: "1.0.0", here: upgrades{hop("1.0.0", "1.1.0"), hop("1.1.0", "1.2.0", form)}, want: "1.2.0 has the migration form"},
		{name: "newer and migrated", version: "1.3.0", history: upgrades{hop("1.2.0", "1.3.0", form)}, want: "1.3.0 has the migration form"},
		{name: "gap in the history", version: "1.0.0", here: upgrades{hop("1.1.0", "1.2.0"), service}, want: "the history does not show"},
		{name: "contract after the backup", version: "1.2.0", jobs: job(model.JobDone, later), want: "has run since"},
		{name: "failed migration", version: "1.2.0", jobs: job(model.JobFailed, before), want: "has not finished"},
		{name: "migration job evicted", version: "1.2.0", cluster: "c", here: upgrades{late}, want: "has run the migration form"},
		{name: "another cluster during a held upgrade", version: "1.2.0", cluster: "other", here: upgrades{held}, want: "has run the migration form"},
	} {
		s := migrationState{cluster: model.Cluster{ID: "c", Version: "1.2.0"}, jobs: c.jobs, upgrades: c.here}
		got := s.mismatch(model.BackupHeader{Version: c.version, Cluster: c.cluster, Made: made}, c.history)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRecordMismatch(t *testing.T) {
	record := func(since string, state model.MigrationState) model.MigrationRecord {
		r := model.MigrationRecord{Since: since}
		if state != "" {
			r.Migrations = []model.RecordedMigration{{Name: "form", Version: "1.1.0", State: state}}
		}
		return r
	}
	s := migrationState{record: record("1.0.0", model.MigrationDone)}
	for name, c := range map[string]struct {
		backup model.MigrationRecord
		want   string
	}{
		"no record":     {model.MigrationRecord{}, ""},
		"migrated too":  {record("1.0.0", model.MigrationDone), ""},
		"began later":   {record("1.1.0", ""), ""},
		"missed it":     {record("1.0.0", ""), "only one of the backup and the cluster has had the migration form"},
		"in the middle": {record("1.0.0", model.MigrationPartial), "the backup was made while the migration form was unfinished"},
	} {
		if got := s.recordMismatch(c.backup); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
