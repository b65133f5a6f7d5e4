package report

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestMigrations_Progress(t *testing.T) {
	background := func(up *model.Upgrade) { up.Options.Mode = model.ModeBackground }
	completed := func(up *model.Upgrade) { up.Completed = true }
	halt := func(up *model.Upgrade) { up.Paused = &model.Pause{By: "admin"} }
	toBack := func(up *model.Upgrade) { up.Rollback = "admin" }
	stuck := sample.Holding(sample.JobAt(sample.Form, model.JobRunning, 0, 0))
	stuck.Migration.Paused = rollout.StalledBy + "no progress for 2m"
	for _, one := range []struct {
		name  string
		up    *model.Upgrade
		jobs  []model.Job
		state string
		count model.MigrationCount
		what  string
	}{
		{"no upgrade", nil, nil, "none", model.MigrationCount{Percent: 100}, "no upgrade"},
		{"no migrations", &model.Upgrade{Archive: model.Archive{Version: "1.1.0"}}, nil, "none", model.MigrationCount{Percent: 100}, "brings no migrations"},
		{"staged", sample.Bringing(model.PhaseStaged), nil, "waiting", model.MigrationCount{ETA: -1}, "`theseus system upgrade start`"},
		{"rolling", sample.Bringing(model.PhaseRolling), nil, "waiting", model.MigrationCount{ETA: -1}, "item-form runs automatically when every member runs"},
		{"running", sample.Bringing(model.PhaseMigrating), []model.Job{sample.Holding(sample.JobAt(sample.Form, model.JobRunning, 600, 1000))}, "running",
			model.MigrationCount{Done: 600, Percent: 30, Rate: 50, ETA: -1}, "600 of 1000 items, 60 %, about 8s left; other writes are refused until it is done"},
		{"running after a failure", sample.Bringing(model.PhaseMigrating), []model.Job{sample.FailedOnce(sample.JobAt(sample.Form, model.JobRunning, 600, 1000))}, "running",
			model.MigrationCount{Done: 600, Percent: 30, Rate: 50, ETA: -1}, "failed attempts: 1, the last one: no such table"},
		{"it has not reported its total", sample.Bringing(model.PhaseMigrating), []model.Job{sample.JobAt(sample.Form, model.JobRunning, 0, 0)}, "running", model.MigrationCount{ETA: -1}, "has not reported"},
		{"no progress yet", sample.Bringing(model.PhaseMigrating), []model.Job{sample.JobAt(sample.Form, model.JobRunning, 100, 1000)}, "running",
			model.MigrationCount{Done: 100, Percent: 5, ETA: -1}, "100 of 1000 items, 10 %"},
		{"capped at 99 percent", sample.Bringing(model.PhaseMigrating), []model.Job{sample.JobAt(sample.Form, model.JobRunning, 1000, 1000)}, "running",
			model.MigrationCount{Done: 1000, Percent: 49, Rate: 90, ETA: -1}, "1000 of 1000 items, 99 %"},
		{"second migration", sample.Bringing(model.PhaseMigrating, sample.Form), []model.Job{sample.JobAt(sample.Form, model.JobDone, 1000, 1000), sample.JobAt(sample.Index, model.JobRunning, 200, 300)}, "running",
			model.MigrationCount{Done: 1200, Total: 1300, Percent: 83, Rate: 10, ETA: 10}, "item-index is running: 200 of 300 items, 66 %, about 10s left"},
		{"waiting for a retry", sample.Bringing(model.PhaseFinished), []model.Job{sample.FailedOnce(sample.JobAt(sample.Form, model.JobWaiting, 600, 1000))}, "waiting",
			model.MigrationCount{Done: 600, Percent: 30, ETA: -1}, "item-form failed (no such table) and is retried automatically"},
		{"failed", sample.Bringing(model.PhaseFinished), []model.Job{sample.FailedOnce(sample.JobAt(sample.Form, model.JobFailed, 600, 1000))}, "failed",
			model.MigrationCount{Done: 600, Percent: 30, ETA: -1}, "(no such table): fix the cause, then `theseus jobs run item-form` resumes it"},
		{"failed before the first turn", sample.Bringing(model.PhaseFailed), []model.Job{sample.FailedOnce(sample.JobAt(sample.Form, model.JobFailed, 0, 0))}, "failed",
			model.MigrationCount{ETA: -1}, "then `theseus system upgrade start`"},
		{"paused", sample.Bringing(model.PhaseFinished), []model.Job{sample.Paused(sample.JobAt(sample.Form, model.JobRunning, 600, 1000))}, "paused",
			model.MigrationCount{Done: 600, Percent: 30, ETA: -1}, "as admin requested: `theseus jobs resume j-item-form`"},
		{"paused with the upgrade", sample.Asking(sample.Bringing(model.PhaseFinished), halt), []model.Job{sample.JobAt(sample.Form, model.JobRunning, 600, 1000)}, "paused",
			model.MigrationCount{Done: 600, Percent: 30, ETA: -1}, "the upgrade is paused by admin: `theseus system upgrade resume`"},
		{"canceled", sample.Bringing(model.PhaseFinished), []model.Job{sample.JobAt(sample.Form, model.JobCanceled, 600, 1000)}, "waiting", model.MigrationCount{ETA: -1}, "runs automatically"},
		{"job of another upgrade", sample.Asking(sample.Bringing(model.PhaseFinished), func(up *model.Upgrade) { up.ID = "other" }),
			[]model.Job{sample.JobAt(sample.Form, model.JobRunning, 600, 1000)}, "waiting", model.MigrationCount{ETA: -1}, "runs automatically"},
		{"unmigrated data several times", sample.Asking(sample.Bringing(model.PhaseFinished, sample.Index), func(up *model.Upgrade) { up.Again = rollout.Attempts }),
			[]model.Job{sample.JobAt(sample.Form, model.JobDone, 1000, 1000)}, "failed", model.MigrationCount{Percent: 50, ETA: -1}, "unmigrated data 3 times): fix the cause, then `theseus jobs run item-form`"},
		{"without progress, and to be rolled back", sample.Asking(sample.Bringing(model.PhaseMigrating), toBack), []model.Job{stuck}, "waiting", model.MigrationCount{ETA: -1}, "is being rolled back, asked by admin"},
		{"failed, and to be rolled back", sample.Asking(sample.Bringing(model.PhaseFinished), toBack), []model.Job{sample.FailedOnce(sample.JobAt(sample.Form, model.JobFailed, 600, 1000))}, "waiting",
			model.MigrationCount{ETA: -1}, "is being rolled back, asked by admin"},
		{"unmigrated data several times, and to be rolled back", sample.Asking(sample.Asking(sample.Bringing(model.PhaseFinished), toBack), func(up *model.Upgrade) { up.Again = rollout.Attempts }), nil, "waiting",
			model.MigrationCount{ETA: -1}, "is being rolled back, asked by admin"},
		{"done, and to be rolled back", sample.Asking(sample.Bringing(model.PhaseFinished, sample.Form, sample.Index), toBack), nil, "waiting", model.MigrationCount{Percent: 100}, "is being rolled back, asked by admin"},
		{"rolled back", sample.Asking(sample.Bringing(model.PhaseFailed), func(up *model.Upgrade) { up.Back = model.BackDone }),
			[]model.Job{sample.JobAt(sample.Form, model.JobCanceled, 600, 1000)}, "waiting", model.MigrationCount{ETA: -1}, "was rolled back"},
		{"a task alone, staged", sample.Asking(sample.Bringing(model.PhaseStaged), func(up *model.Upgrade) { up.Archive.Migrations = up.Archive.Migrations[2:] }), nil, "waiting",
			model.MigrationCount{Percent: 100}, "has not started"},
		{"a task alone, rolled back", sample.Asking(sample.Bringing(model.PhaseFailed), func(up *model.Upgrade) { up.Back, up.Archive.Migrations = model.BackDone, up.Archive.Migrations[2:] }), nil, "waiting",
			model.MigrationCount{ETA: -1}, "was rolled back"},
		{"done in mode complete", sample.Bringing(model.PhaseFinished, sample.Form, sample.Index), nil, "done", model.MigrationCount{Percent: 100}, "completes automatically"},
		{"done in mode background", sample.Asking(sample.Bringing(model.PhaseFinished, sample.Form, sample.Index), background), nil, "done", model.MigrationCount{Percent: 100}, "`theseus system upgrade complete`"},
		{"completed, with more to do", sample.Asking(sample.Bringing(model.PhaseFinished, sample.Form, sample.Index), completed), nil, "waiting", model.MigrationCount{Percent: 66, ETA: -1}, "item-tidy runs automatically, next"},
		{"completed after unmigrated data several times", sample.Asking(sample.Bringing(model.PhaseFinished, sample.Form, sample.Index), func(up *model.Upgrade) { up.Completed, up.Again = true, rollout.Attempts }), nil, "waiting",
			model.MigrationCount{Percent: 66, ETA: -1}, "item-tidy runs automatically, next"},
		{"completed, all done", sample.Asking(sample.Bringing(model.PhaseFinished, sample.Form, sample.Index, sample.Tidy), completed), nil, "completed", model.MigrationCount{Percent: 100}, "is completed"},
	} {
		r := Migrations(model.Cluster{}, one.up, one.jobs)
		if r.State != one.state || !strings.Contains(r.What, one.what) || r.Migrations == nil {
			t.Errorf("%s: %s, %q", one.name, r.State, r.What)
		}
		if diff := cmp.Diff(one.count, r.MigrationCount); diff != "" {
			t.Errorf("%s: %s", one.name, diff)
		}
	}
}

// After a two-minute startup the job does 10 items per second, then 100.
func TestMigrations_ETAUsesRecentRate(t *testing.T) {
	begin, done := time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC), int64(0)
	j := model.Job{Action: sample.Form, State: model.JobRunning, Total: 100_000, Migration: &model.JobMigration{Began: begin.Format(time.RFC3339Nano)}}
	reach := func(after time.Duration, items int64) model.MigrationCount {
		done += items
		j.Done, j.Migration.Told = done, begin.Add(after).Format(time.RFC3339Nano)
		j.Migration.Reach(j.Migration.Told, done)
		return countOf(&j, DataRunning)
	}
	if c := reach(2*time.Minute, 1000); c.Rate != 0 || c.ETA != -1 {
		t.Errorf("after the first checkpoint: rate %v, ETA %d s", c.Rate, c.ETA)
	}
	var c model.MigrationCount
	for n := range 60 {
		c = reach(2*time.Minute+time.Duration(n+1)*time.Second, 10)
	}
	if c.Rate != 10 || c.ETA != 9840 {
		t.Errorf("at 10 per second: rate %v, ETA %d s", c.Rate, c.ETA)
	}
	for n := range 120 {
		c = reach(3*time.Minute+time.Duration(n+1)*time.Second, 100)
	}
	if c.Rate != 100 || c.ETA != 864 {
		t.Errorf("after two minutes at 100 per second: rate %v, ETA %d s", c.Rate, c.ETA)
	}
	if n := len(j.Migration.Recent); n > 14 {
		t.Errorf("%d checkpoints are kept", n)
	}
}

func TestWithData_PicksUpgradeWithPendingMigrations(t *testing.T) {
	staged, begun := &model.Upgrade{Phase: model.PhaseStaged}, &model.Upgrade{Phase: model.PhaseChecking}
	left, done := sample.Asking(sample.Bringing(model.PhaseFinished), func(up *model.Upgrade) { up.Completed = true }), sample.Bringing(model.PhaseFinished, sample.Form, sample.Index, sample.Tidy)
	for _, one := range []struct {
		name string
		p    ledger.Picture
		want *model.Upgrade
	}{
		{"nothing", ledger.Picture{}, nil},
		{"the last one", ledger.Picture{Release: done}, done},
		{"staged", ledger.Picture{Runs: []*model.Upgrade{staged}}, staged},
		{"staged, previous migrations done", ledger.Picture{Runs: []*model.Upgrade{staged}, Release: done}, staged},
		{"staged, previous migrations pending", ledger.Picture{Runs: []*model.Upgrade{staged}, Release: left}, left},
		{"started, previous migrations pending", ledger.Picture{Runs: []*model.Upgrade{begun}, Release: left}, begun},
	} {
		if got := WithData(one.p, one.p.Default()); got != one.want {
			t.Errorf("%s: %+v", one.name, got)
		}
	}
}
