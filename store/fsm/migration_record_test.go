package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
)

// recorded checks the recorded migrations.
func (c *commands) recorded(want string) {
	c.t.Helper()
	r, err := Read(c, (*View).MigrationRecord)
	var all []string
	for _, m := range r.Migrations {
		all = append(all, fmt.Sprintf("{%s %s %s}", m.Name, m.Version, m.State))
	}
	if got := fmt.Sprint(all); got != want || err != nil {
		c.t.Errorf("the record has %s, want %s: %v", got, want, err)
	}
}

// finishJob lets a job run to its end.
func (c *commands) finishJob(id string) {
	c.t.Helper()
	c.must(OpJobTake, JobTake{ID: id, Runner: "n1"})
	c.must(OpJobEnd, JobEnd{ID: id, Epoch: 1, To: model.JobDone})
}

// startWith starts the upgrade "u" to 1.1.0 in a new cluster of one, whose member then runs the given version.
func startWith(t *testing.T, level int, running string, migrations ...model.Migration) *commands {
	c := newCommands(t).atLevel(level)
	c.must(OpMemberReport, MemberReport{Member: model.Member{ID: "n1", Version: running, Platform: "p", Image: running}})
	archive := model.Archive{Digest: "u", Version: "1.1.0", Images: map[string]string{"p": "1.1.0"}, Migrations: migrations}
	c.must(OpStageAnnounce, StageAnnounce{Staging: model.Staging{ID: "u", Archive: archive}})
	c.must(OpStageCommit, StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", Archive: archive, Phase: model.PhaseStaged}})
	c.must(OpUpgradeRun, UpgradeStart{ID: "u"})
	return c
}

func (c *commands) abandon() {
	c.t.Helper()
	c.must(OpUpgradeStop, UpgradeRef{ID: "u"})
	c.must(OpUpgradeClear, UpgradeRef{ID: "u"})
}

var (
	formMigration = model.Migration{Name: "form", Phase: model.Migrate}
	sizeMigration = model.Migration{Name: "size", Phase: model.Migrate, Undo: true}
	dropMigration = model.Migration{Name: "drop", Phase: model.Contract}
	tidyMigration = model.Migration{Name: "tidy", Phase: model.Task}
)

func TestMigrationRecord_Unstage(t *testing.T) {
	c := startWith(t, Level, "1.1.0", formMigration, sizeMigration, dropMigration, tidyMigration)
	c.finishJob(c.begin("form", true))
	c.begin("size", true)
	c.abandon()
	c.recorded("[{form 1.1.0 done} {size 1.1.0 partial} {drop 1.1.0 pending}]")

	c = startWith(t, Level, "1.0.0", formMigration) // as after a bad build
	c.abandon()
	c.recorded("[{form 1.1.0 pending}]")

	c = startWith(t, DataLevel-1, "1.1.0", formMigration)
	c.begin("form", true)
	c.abandon()
	c.recorded("[]")
}

func TestMigrationRecord_Rollback(t *testing.T) {
	c := startWith(t, Level, "1.1.0", formMigration, sizeMigration)
	c.finishJob(c.begin("form", true))
	c.finishJob(c.begin("size", true))
	c.must(OpUpgradeRollback, UpgradeRollback{ID: "u", By: "admin"})
	c.must(OpJobUndo, JobUndo{Upgrade: "u", Action: "size"})
	undo := MigrationJob("size", c.next-1)
	c.recorded("[{form 1.1.0 done} {size 1.1.0 partial}]")
	c.finishJob(undo)
	c.must(OpRollbackBegin, UpgradeRevert{ID: "u", From: model.PhaseChecking})
	c.recorded("[{form 1.1.0 partial} {size 1.1.0 pending}]")
}

func TestMigrationRecord_FailedFinalCheck(t *testing.T) {
	c := startWith(t, Level, "1.1.0", formMigration)
	c.finishJob(c.begin("form", true))
	c.must(OpUpgradeRemigrate, UpgradeRemigrate{ID: "u", Names: []string{"form"}})
	c.recorded("[{form 1.1.0 partial}]")
}

// The package outlasts an unstage while its migrations are due: a member deletes any other at its start, and a snapshot
// leaves it out.
func TestMigrationRecord_AfterCompletion(t *testing.T) {
	c := startWith(t, Level, "1.1.0", dropMigration)
	kept := func(want bool) {
		t.Helper()
		if digests, err := Read(c, (*View).Archives); slices.Contains(digests, "u") != want || err != nil {
			t.Errorf("the packages to keep are %q: %v", digests, err)
		}
	}
	c.must(OpUpgradeMove, UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseFinished})
	c.must(OpUpgradeComplete, UpgradeComplete{ID: "u", Version: "1.1.0"})
	c.must(OpUpgradeClear, UpgradeRef{ID: "u"})
	c.recorded("[{drop 1.1.0 pending}]")
	kept(true)
	c.finishJob(c.begin("drop", false))
	c.recorded("[{drop 1.1.0 done}]")
	kept(false)
	if r, err := Read(c, (*View).MigrationRecord); r.Since != "1.0.0" || err != nil {
		t.Errorf("the record begins at %q: %v", r.Since, err)
	}
}

func TestMigrationRecord_Restore(t *testing.T) {
	old := startWith(t, Level, "1.1.0", formMigration)
	old.begin("form", true)
	all, found, err := readAll(old.backup())
	if err != nil {
		t.Fatal(err)
	}
	c := fresh(t)
	c.put("r", all)
	c.must(OpRestoreCommit, RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "newer"})
	c.recorded("[{form 1.1.0 partial}]")
}
