package report_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/testrecords"
	"github.com/theseusd/theseus/upgrader/report"
)

// startRelease stages and starts a release of db on n1.
func (p patches) startRelease(id string, migrations ...model.Migration) {
	p.t.Helper()
	archive := model.Archive{Digest: id, Size: 1, Version: "2.0.0", Service: "db", Migrations: migrations,
		Services: []model.ServiceBuild{{Name: "db", Version: "2.0.0", Image: "sha256:" + id}}}
	p.do(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: id, Archive: archive}})
	p.do(fsm.OpStageSeal, fsm.StageRef{ID: id})
	p.do(fsm.OpStageCommit, fsm.StageCommit{ID: id, Upgrade: model.Upgrade{ID: id, By: "eve", Archive: archive, Phase: model.PhaseStaged}})
	p.do(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: id, By: "eve", Members: []model.Progress{{ID: "n1", Service: "db", Step: model.StepWaiting}}})
}

// The cause has words that are clauses of their own in the records of earlier levels.
func TestHistory_FailureIsTyped(t *testing.T) {
	const cause = `its probe says: no luck; warning: a disk is full; the log of sda ends with "I/O error"`
	p := newPatches(t, fsm.Level)
	p.startRelease("u")
	p.do(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseRolling, Note: "rolling"})
	p.do(fsm.OpTurnGrant, fsm.TurnRef{ID: "u", Member: "n1", Attempt: 1, Note: "n1: turn granted, attempt 1"})
	p.do(fsm.OpTurnClaim, fsm.TurnClaim{ID: "u", Member: "n1", Attempt: 1, Note: "n1: claimed"})
	p.do(fsm.OpUpgradeEvent, fsm.UpgradeEvent{ID: "u", Member: "n1", Note: "n1: verified"})
	p.do(fsm.OpTurnStep, fsm.TurnStep{ID: "u", Member: "n1", Attempt: 1, From: model.StepClaimed, To: model.StepFailed,
		Reason: cause, Note: "n1: failed: " + cause,
		Fault: model.Fault{Service: "db", Logs: []model.LogExcerpt{{Unit: "db.service", Cause: "panic: no schema", End: "exit 2"}}}})
	p.do(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseRolling, To: model.PhaseFailed,
		Final: "n1: " + cause + "; nothing was reverted", Note: "failed: n1: " + cause})
	p.do(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u", By: "bob"})

	wantText(t, p.past("u").Summary, "Cause: n1: "+cause+"; nothing was reverted\n", "Log of db.service: panic: no schema",
		"Later: unstaged at "+p.Now.Format(time.DateTime)+" UTC, by bob")
	lines, err := fsm.Find(p.Records, report.HistoryLines, "u")
	if err != nil {
		t.Fatal(err)
	}
	var shown []string
	for _, line := range lines {
		shown = append(shown, line.Shown)
	}
	if want := []string{"", "", "", "n1: verified", "n1: failed", "failed"}; !slices.Equal(shown, want) {
		t.Errorf("people see %q, want %q", shown, want)
	}
}

// The way back of an outage leaves the data as it was, with a migration that an earlier release has not finished.
func TestHistory_OutageKeepsEarlierUnfinishedMigration(t *testing.T) {
	p := newPatches(t, fsm.Level)
	p.startRelease("first", model.Migration{Name: "fill", Phase: model.Migrate, Service: "db"})
	p.do(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: "first", Action: "fill", Phase: model.Migrate,
		Deferred: &fsm.Deferral{Clusters: []string{""}}})
	p.do(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: "first"})
	p.do(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "first"})
	if !p.past("first").Summary.NeedsYou {
		t.Error("a run that has left a migration unfinished needs nobody")
	}

	p.startRelease("second", model.Migration{Name: "fill", Phase: model.Offline, Service: "db"})
	outage := &model.Outage{Package: "db", Run: "second", Stage: model.OutagePlanned, Observed: true, Due: []model.Conversion{{Name: "fill"}},
		Instances: []model.OutageInstance{{Member: "n1", Service: "db", Origin: "sha256:old", Target: "sha256:second"}}}
	p.do(fsm.OpOutagePlan, fsm.OutagePlan{ID: "second", Run: 1, Check: model.DataCheck{Final: true}, Outage: outage})
	step := int(p.Applied())
	enter := func(stages ...model.OutageStage) {
		for _, stage := range stages {
			p.do(fsm.OpOutageMove, fsm.OutageMove{ID: "second", Step: step, To: stage})
			step++
			if slices.Contains([]model.OutageStage{model.OutageHolding, model.OutageStopping, model.OutageReturning}, stage) {
				p.do(fsm.OpOutageReport, fsm.OutageReport{Package: "db", Step: step, Member: "n1",
					Results: []fsm.OutageResult{{Service: "db", Held: true, Stopped: true}}})
			}
		}
	}
	p.do(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "second", From: model.PhaseChecking, To: model.PhaseRolling})
	enter(model.OutageHolding, model.OutageStopping, model.OutageBackingUp, model.OutageMigrating)
	p.do(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: "second", Action: "fill", Phase: model.Offline,
		Service: &model.ServiceJob{Package: "db", Service: "db", Version: "2.0.0", Image: "sha256:second", Stage: model.OutageMigrating,
			Clusters: []model.MigrationTarget{{Hosts: []string{"n1"}}}}})
	enter(model.OutageReturning, model.OutageReturned)

	owed := testrecords.Read(p.Records, (*fsm.View).ServiceData).Owed
	if len(owed) != 1 || !strings.HasSuffix(owed[0].Image, "first") {
		t.Errorf("after the way back, these are owed: %+v", owed)
	}
}
