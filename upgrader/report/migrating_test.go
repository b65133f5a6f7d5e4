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

func TestProfile_NeedsOperator(t *testing.T) {
	for name, c := range map[string]struct {
		phase    model.Phase
		state    model.JobState
		noLeader string
		want     bool
	}{
		"running":                  {model.PhaseMigrating, model.JobRunning, "", false},
		"between two attempts":     {model.PhaseMigrating, model.JobWaiting, "", false},
		"running in an election":   {model.PhaseMigrating, model.JobRunning, "no leader is known", false},
		"out of attempts":          {model.PhaseMigrating, model.JobFailed, "", true},
		"failed, in an election":   {model.PhaseMigrating, model.JobFailed, "no leader is known", true},
		"failed in the background": {model.PhaseFinished, model.JobFailed, "", true},
	} {
		up := sample.Bringing(c.phase)
		job := sample.JobAt(sample.Form, c.state, 600, 1000)
		up.Job = job.ID
		p := ledger.Picture{Runs: sample.Runs(up), Jobs: sample.Jobs(up, &job), NoLeader: c.noLeader, Cluster: model.Cluster{Level: fsm.Level}}
		if got := Profile(p, p.Default()).Params["needs-operator"]; got != c.want {
			t.Errorf("%s: needs-operator = %v, want %v", name, got, c.want)
		}
	}
}

func TestWaiting_StalledMigration(t *testing.T) {
	up, job := sample.Bringing(model.PhaseMigrating), sample.Holding(sample.JobAt(sample.Form, model.JobRunning, 600, 1000))
	up.Job = job.ID
	p := ledger.Picture{Runs: sample.Runs(up), Jobs: sample.Jobs(up, &job), Cluster: model.Cluster{Level: fsm.Level}}
	if w := Waiting(p, p.Default()); w.Until != "2026-11-21T10:02:10Z" || !strings.Contains(w.Then, "other writes are accepted again") {
		t.Errorf("wait while running: %+v", w)
	}
	job.Migration.Paused = rollout.StalledBy + "no progress for 2m"
	w := Waiting(p, p.Default())
	if w.Until != "" || !strings.Contains(w.What, "is paused by theseus: no progress for 2m, 600 of 1000 (60 %)") || !strings.Contains(w.What, "other writes are accepted again") ||
		!strings.Contains(strings.Join(w.Choices, "\n"), "theseus jobs resume "+job.ID) {
		t.Errorf("wait while paused: %+v", w)
	}
	if r := Migrations(model.Cluster{}, up, []model.Job{job}); r.State != dataFailed || !strings.Contains(r.What, "theseus jobs resume "+job.ID) {
		t.Errorf("progress = %+v", r)
	}
}
