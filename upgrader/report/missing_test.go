package report

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// The contract migration of 1.1.0 has not run.
func TestMissingMigrations(t *testing.T) {
	completed := sample.Bringing(model.PhaseFinished, sample.Form, sample.Index)
	completed.Completed = true
	failed := sample.JobAt(sample.Tidy, model.JobFailed, 0, 0)
	next := func(phase model.Phase) *model.Upgrade {
		return &model.Upgrade{ID: "next", Phase: phase, Completed: phase == model.PhaseFinished, Archive: model.Archive{Version: "1.1.1"}}
	}
	for name, c := range map[string]struct {
		cluster string
		p       ledger.Picture
		want    string // the end of the finding; "" for none
	}{
		"it is about to run":          {"1.1.0", ledger.Picture{Runs: []*model.Upgrade{completed}}, ""},
		"unstaged, and about to run":  {"1.1.0", ledger.Picture{Release: completed}, ""},
		"the next is only staged":     {"1.1.0", ledger.Picture{Release: completed, Runs: []*model.Upgrade{next(model.PhaseStaged)}}, ""},
		"no member runs that version": {"1.0.0", ledger.Picture{}, ""},
		"its job has failed":          {"1.1.0", ledger.Picture{Runs: sample.Runs(completed), Jobs: sample.Jobs(completed, &failed)}, ": run it with `theseus jobs run item-tidy`"},
		"failed behind a staged one": {"1.1.0", ledger.Picture{Release: completed, Jobs: sample.Jobs(completed, &failed), Runs: []*model.Upgrade{next(model.PhaseStaged)}},
			": run it with `theseus jobs run item-tidy`"},
		"the next has dropped it": {"1.1.1", ledger.Picture{Release: completed, Runs: []*model.Upgrade{next(model.PhaseFinished)}},
			"has not run: stage the package of 1.1.0, which installs nothing, and use `theseus jobs run item-tidy`"},
		"restored without its upgrade": {"1.1.0", ledger.Picture{}, "has not run: upgrade with the package of 1.1.0"},
	} {
		c.p.Cluster.Version = c.cluster
		c.p.Migrations = model.MigrationRecord{Since: "1.0.0", Migrations: []model.RecordedMigration{
			{Name: sample.Tidy, Version: "1.1.0", State: model.MigrationPending}}}
		got := ""
		for _, f := range missingMigrations(c.p) {
			got += f.String()
		}
		if (got == "") != (c.want == "") || !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: got %q, want the end %q", name, got, c.want)
		}
	}
}

// A backup from the soak of 1.1.0 was restored into 1.0.0.
func TestMissingMigrations_DataAhead(t *testing.T) {
	p := ledger.Picture{Cluster: model.Cluster{Version: "1.0.0"}, Migrations: model.MigrationRecord{Since: "1.0.0", Migrations: []model.RecordedMigration{
		{Name: sample.Form, Version: "1.1.0", State: model.MigrationPartial, Undo: true},
		{Name: sample.Index, Version: "1.1.0", State: model.MigrationPartial},
		{Name: sample.Tidy, Version: "1.1.0", State: model.MigrationPending}}}}
	const want = "some data may have the form of the migration item-form of 1.1.0, which 1.0.0 may be unable to read: upgrade with the package of 1.1.0"
	if found := missingMigrations(p); len(found) != 1 || found[0].String() != want {
		t.Errorf("the findings are %v", found)
	}
	if notes := MigrationNotes(p); len(notes) != 1 || !strings.Contains(notes[0], sample.Index) {
		t.Errorf("the notes are %q", notes)
	}
}
