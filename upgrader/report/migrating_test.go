package report

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestWaiting_StalledMigration(t *testing.T) {
	up, job := sample.Bringing(model.PhaseMigrating), sample.Holding(sample.JobAt(sample.Form, model.JobRunning, 600, 1000))
	up.Job = job.ID
	p := ledger.Picture{Upgrade: up, Job: &job, Cluster: model.Cluster{Level: fsm.Level}}
	if w := Waiting(p); w.Until != "2026-11-21T10:02:10Z" || !strings.Contains(w.Then, "other writes are accepted again") {
		t.Errorf("wait while running: %+v", w)
	}
	job.Migration.Paused = rollout.StalledBy + "no progress for 2m"
	w := Waiting(p)
	if w.Until != "" || !strings.Contains(w.What, "is paused by theseus: no progress for 2m, 600 of 1000 (60 %)") || !strings.Contains(w.What, "other writes are accepted again") ||
		!strings.Contains(strings.Join(w.Choices, "\n"), "theseus jobs resume "+job.ID) {
		t.Errorf("wait while paused: %+v", w)
	}
	if r := Migrations(model.Cluster{}, up, []model.Job{job}); r.State != dataFailed || !strings.Contains(r.What, "theseus jobs resume "+job.ID) {
		t.Errorf("progress = %+v", r)
	}
}
