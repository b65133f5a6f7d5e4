package release

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
)

func form(version string, state model.MigrationState) model.RecordedMigration {
	return model.RecordedMigration{Name: "form", Version: version, State: state}
}

func since(version string, all ...model.RecordedMigration) model.MigrationRecord {
	return model.MigrationRecord{Since: version, Migrations: all}
}

func TestHas(t *testing.T) {
	const done, partial = model.MigrationDone, model.MigrationPartial
	for name, c := range map[string]struct {
		record model.MigrationRecord
		want   bool
	}{
		"no record":                       {model.MigrationRecord{}, true},
		"the data began before":           {since("1.0.0"), false},
		"the data began at that release":  {since("1.1.2"), true},
		"done":                            {since("1.0.0", form("1.1.2", done)), true},
		"done by an earlier patch":        {since("1.0.0", form("1.1.0", done)), true},
		"done by a later line":            {since("1.0.0", form("1.2.0", done)), true},
		"the name of an earlier line":     {since("0.9.0", form("1.0.0", done)), false},
		"unfinished":                      {since("1.0.0", form("1.1.0", partial)), false},
		"unfinished as the record began":  {since("1.1.2", form("1.1.2", partial)), false},
		"a later line has reused it":      {since("1.0.0", form("1.1.0", done), form("1.2.0", partial)), true},
		"another migration is done alone": {since("1.0.0", model.RecordedMigration{Name: "size", Version: "1.1.2", State: done}), false},
	} {
		if got := HasMigrated(c.record, "form", "1.1.2"); got != c.want {
			t.Errorf("%s: Has = %v, want %v", name, got, c.want)
		}
	}
}

func TestSet_DoneSettlesEarlierRuns(t *testing.T) {
	r := since("1.0.0", form("1.1.0", model.MigrationPartial), form("1.3.0", model.MigrationPending))
	got := SetMigration(r, form("1.2.0", model.MigrationDone))
	want := since("1.0.0", form("1.3.0", model.MigrationPending), form("1.2.0", model.MigrationDone))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if r.Migrations[0].Version != "1.1.0" {
		t.Errorf("Set has changed its argument: %v", r)
	}
}

func TestUnmet(t *testing.T) {
	needs := &model.Rules{Migrations: map[string]string{"form": "1.1.0"}}
	brings := []model.Migration{{Name: "form", Phase: model.Migrate}}
	halfDone := since("1.0.0", form("1.1.0", model.MigrationPartial))
	for name, c := range map[string]struct {
		record  model.MigrationRecord
		archive model.Archive
		want    string
	}{
		"named, and not run":          {since("1.0.0"), model.Archive{Version: "1.1.1", Rules: needs}, "[{form 1.1.0 pending false}]"},
		"named, and brought":          {since("1.0.0"), model.Archive{Version: "1.1.1", Rules: needs, Migrations: brings}, "[]"},
		"named, and older than data":  {since("1.1.0"), model.Archive{Version: "1.1.1", Rules: needs}, "[]"},
		"named, without a record":     {model.MigrationRecord{}, model.Archive{Version: "1.1.1", Rules: needs}, "[]"},
		"half done":                   {halfDone, model.Archive{Version: "1.1.1"}, "[{form 1.1.0 partial false}]"},
		"half done, and named":        {halfDone, model.Archive{Version: "1.1.1", Rules: needs}, "[{form 1.1.0 partial false}]"},
		"half done, and continued":    {halfDone, model.Archive{Version: "1.1.1", Migrations: brings}, "[]"},
		"half done for a later build": {halfDone, model.Archive{Version: "1.0.1"}, "[]"},
	} {
		if got := fmt.Sprint(UnmetMigrations(c.record, c.archive)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestRestored(t *testing.T) {
	unchecked := func(r model.MigrationRecord, from, to string) model.MigrationRecord {
		r.Unchecked = &model.VersionGap{From: from, To: to}
		return r
	}
	old := since("1.0.0", form("1.1.0", model.MigrationDone))
	for name, c := range map[string]struct {
		record          model.MigrationRecord
		backup, cluster string
		want            model.MigrationRecord
	}{
		"the same version":      {old, "1.1.0", "1.1.0", old},
		"a later version":       {old, "1.1.0", "1.2.0", unchecked(old, "1.1.0", "1.2.0")},
		"restored twice":        {unchecked(old, "1.1.0", "1.2.0"), "1.2.0", "1.3.0", unchecked(old, "1.1.0", "1.3.0")},
		"made in the soak":      {old, "1.0.0", "1.0.0", since("1.0.0", form("1.1.0", model.MigrationPartial))},
		"a backup of no record": {model.MigrationRecord{}, "1.6.0", "1.8.0", since("1.6.0")},
	} {
		got := RestoredMigrations(c.record, model.BackupHeader{Version: c.backup}, c.cluster)
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
