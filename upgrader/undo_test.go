package upgrader

import (
	"errors"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// rolledBackWith returns an upgrade with a requested rollback and these migrations to undo.
func rolledBackWith(moved ...string) *model.Upgrade {
	return sample.Asking(sample.Bringing(model.PhaseFinished, moved...), func(up *model.Upgrade) {
		up.From, up.Rollback, up.Moved = "1.0.0", "admin", moved
	})
}

func undoJob(state model.JobState) *model.Job {
	j := sample.JobAt(sample.Index, state, 600, 1000)
	j.Migration.Undo = true
	return &j
}

func TestRollback_UndoesMigrationsFirst(t *testing.T) {
	forward := sample.JobAt(sample.Index, model.JobRunning, 600, 1000)
	for _, one := range []struct {
		name string
		up   *model.Upgrade
		job  *model.Job
		op   fsm.Op
		what string
	}{
		{"the last one first", rolledBackWith(sample.Form, sample.Index), nil, fsm.OpJobUndo, sample.Index},
		{"then the one before", rolledBackWith(sample.Form), nil, fsm.OpJobUndo, sample.Form},
		{"while a migration runs", rolledBackWith(sample.Form, sample.Index), &forward, fsm.OpJobUndo, sample.Index},
		{"while an undo runs", rolledBackWith(sample.Form, sample.Index), undoJob(model.JobRunning), "", ""},
		{"after a failed undo", rolledBackWith(sample.Form, sample.Index), undoJob(model.JobFailed), "", ""},
		{"when all are undone", rolledBackWith(), nil, fsm.OpRollbackBegin, ""},
	} {
		s := rollout.Observed{Me: "n1", Boot: "n1-boot2", Voters: []string{"n1", "n2", "n3"}, Members: sample.Members(), Open: true, Leading: true, Job: one.job}
		for _, id := range s.Voters {
			sample.OnNewImage(s.Members, id, id+"-boot2")
		}
		a := rollout.Next(one.up, s)
		if undo, is := a.Body.(fsm.JobUndo); a.Op != one.op || is && undo.Action != one.what {
			t.Errorf("%s: %+v", one.name, a)
		}
	}
}

func TestRollback_ReportsUndo(t *testing.T) {
	up, failed := rolledBackWith(sample.Form, sample.Index), undoJob(model.JobFailed)
	failed.Error, failed.Failures, up.Job = "no such table", 3, failed.ID
	w := report.Waiting(ledger.Picture{Runs: sample.Runs(up), Jobs: sample.Jobs(up, failed), Cluster: model.Cluster{Level: fsm.Level}}, up)
	choices := strings.Join(w.Choices, "\n")
	if !strings.Contains(w.What, "the operator: the data migrations to be undone") || !strings.Contains(w.What, "failed 3 times and waits for an operator, 600 of 1000 (60 %): no such table") ||
		!strings.Contains(choices, "theseus jobs run "+sample.Index) || !strings.Contains(choices, "theseus system upgrade cancel") {
		t.Errorf("Waiting = %+v", w)
	}
	if r := report.Migrations(model.Cluster{}, up, []model.Job{*undoJob(model.JobRunning)}); r.State != report.DataRunning || !strings.Contains(r.What, "undoes its migration, for the rollback: 600 of 1000") {
		t.Errorf("progress = %+v", r)
	}
	up.Archive.Migrations[1].Undo = true
	found := control.Undoable(up)
	if len(found) != 2 || !strings.HasPrefix(found[0].What, sample.Index+": a rollback before completion undoes") || !strings.HasPrefix(found[1].What, sample.Form+": the package cannot undo this migration") {
		t.Errorf("before the start it finds %+v", found)
	}
}

func TestUndo_RunsBeforeRevert(t *testing.T) {
	c := newFleet(t, "", "n1")
	c.stageMigrations(map[string]string{sample.Form: `#!/bin/sh
echo "log it is to $1 from ${THESEUS_CHECKPOINT:-the beginning}"; echo "checkpoint 1 1 $1"; read go
`})
	r := c.runJobs()
	ended := func(what, id string) {
		t.Helper()
		j := c.until(r, id, what, func(j model.Job) bool { return j.State.Over() })
		if log := strings.Join(j.Log, "\n"); j.State != model.JobDone || !strings.Contains(log, "it is to "+what+" from the beginning") {
			t.Errorf("%s: %+v", what, j)
		}
	}
	c.done(fsm.OpRunStart, fsm.UpgradeStart{ID: "m"})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "m", From: model.PhaseChecking, To: model.PhaseFinished})
	ended("run", c.createJob(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: "m", Action: sample.Form}))
	c.done(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: "m", By: "admin"})
	revert := fsm.New(fsm.OpUpgradeRevert, fsm.UpgradeRevert{ID: "m", From: model.PhaseFinished})
	if err := c.apply(revert).Err(); !errors.Is(err, fsm.ErrConflict) {
		t.Errorf("members are rolled back before the data: %v", err)
	}
	ended("undo", c.createJob(fsm.OpJobUndo, fsm.JobUndo{Upgrade: "m", Action: sample.Form, Holds: true}))
	if up := c.look("n1").Default(); len(up.Moved) > 0 || len(up.Migrated) > 0 {
		t.Errorf("after the undo, the record still lists %v and %v", up.Moved, up.Migrated)
	}
	c.done(fsm.OpUpgradeRevert, fsm.UpgradeRevert{ID: "m", From: model.PhaseFinished})
}
