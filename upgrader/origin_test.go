package upgrader

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// unstagedAfterTheFirst returns a cluster at 1.0.0 whose upgrade to 1.1.0 was unstaged after n1's turn. kept
// is the path of the previous binary.
func unstagedAfterTheFirst(t *testing.T, kept string) *fleet {
	t.Helper()
	c := newFleet(t, kept, "n1", "n2")
	c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: stagedID, Members: c.look("n1").Default().Members})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: stagedID, From: model.PhaseChecking, To: model.PhaseRolling})
	c.done(fsm.OpTurnGrant, fsm.TurnRef{ID: stagedID, Member: "n1", Attempt: 1})
	c.done(fsm.OpTurnClaim, fsm.TurnClaim{ID: stagedID, Member: "n1", Attempt: 1, Boot: "b"})
	c.done(fsm.OpTurnStep, fsm.TurnStep{ID: stagedID, Member: "n1", Attempt: 1, From: model.StepClaimed, To: model.StepDone})
	c.done(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: stagedID})
	c.done(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: stagedID})
	c.runs("n2", "1.0.0", imageAt(t, kept))
	return c
}

// commitStaging has every member attest a staging, and the leader commit it.
func (c *fleet) commitStaging(staging string) {
	c.t.Helper()
	c.done(fsm.OpStageSeal, fsm.StageRef{ID: staging})
	for _, op := range []fsm.Op{fsm.OpStageAnswer, fsm.OpStageAttest} {
		for _, id := range c.ids() {
			c.done(op, fsm.StageVote{ID: staging, Member: id})
		}
	}
	if acted, err := c.members["n1"].up.attester.Attend(c.t.Context(), c.look("n1")); err != nil || !acted {
		c.t.Fatalf("acted %v, %v", acted, err)
	}
}

// staged stages another package and returns its upgrade.
func (c *fleet) staged(version, image string) *model.Upgrade {
	c.t.Helper()
	a := model.Archive{Digest: "cd", Version: version, Images: map[string]string{platform(): image}}
	c.done(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "next", Archive: a}})
	c.commitStaging("next")
	return c.look("n1").Default()
}

func executable(t *testing.T) string {
	t.Helper()
	path := t.TempDir() + "/kept"
	if err := os.WriteFile(path, []byte("1.0.0"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestRollbackBinary_SurvivesUnstage(t *testing.T) {
	path := executable(t)
	old := imageAt(t, path)
	c := unstagedAfterTheFirst(t, path)
	u := c.members["n1"].up
	keeps := func() bool {
		t.Helper()
		if err := u.cleaner.Sweep(t.Context(), c.look("n1")); err != nil {
			t.Fatal(err)
		}
		_, err := u.Daemon.Own.Kept(old)
		return err == nil
	}
	if !keeps() {
		t.Error("n1 lost its previous binary at the unstage")
	}
	up := c.staged("1.1.0", "sha256:new")
	if row := up.Member("n1"); row.From != "1.0.0" || row.Image != old {
		t.Errorf("the next upgrade would take n1 back to %s (%s)", row.From, row.Image)
	}
	up.Phase, up.Rollback = model.PhaseFinished, "admin"
	c.runs("n2", "1.1.0", "sha256:new")
	back, _ := rollout.TurnBack(rollout.Look(up, u.driver.See(c.look("n1"), c.look("n1").Default()))).Body.(fsm.UpgradeRevert)
	if strings.Join(back.Going, " ") != "n1 n2" {
		t.Errorf("a rollback reverts %q", back.Going)
	}
	if why := report.BoundText(c.look("n1"), c.look("n1").Default()); why != "" || !keeps() {
		t.Errorf("it cannot be rolled back: %s", why)
	}
	c.done(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "next"})
	p := c.look("n1")
	p.Cluster.Version = "1.1.0"
	if err := u.cleaner.Sweep(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	if _, err := u.Daemon.Own.Kept(old); err == nil {
		t.Error("n1 keeps its previous binary after the cluster has reached its version")
	}
}

// A member that upgrades from an intermediate version keeps two binaries: the intermediate one in case its
// swap fails, and its original one for a rollback.
func TestRollbackBinary_KeptAcrossIntermediateVersion(t *testing.T) {
	path := executable(t)
	c := unstagedAfterTheFirst(t, path)
	u := c.members["n1"].up
	up := c.staged("1.1.2", "sha256:later")
	up.Turn = &model.Turn{Member: "n1", Attempt: 1}
	p := c.look("n1")
	p.Runs = []*model.Upgrade{up}
	if err := os.WriteFile(u.Daemon.Own.Path, []byte("1.1.0"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := u.Daemon.Turn.Arm(t.Context(), p.Default()); !errors.Is(err, fsm.ErrConflict) { // the turn is not on record
		t.Errorf("arm: %v", err)
	}
	if err := os.Remove(u.Daemon.Own.Previous()); err != nil { // as the next swap does
		t.Fatal(err)
	}
	if err := u.cleaner.Sweep(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	if _, err := u.Daemon.Own.Kept(imageAt(t, path)); err != nil {
		t.Error(err)
	}
}

// A member that entered the upgrade on a later version than the cluster's has no binary to roll back to. That
// is reported before and after the start, and a rollback is refused.
func TestRollback_MemberOnLaterVersion(t *testing.T) {
	c := newFleet(t, "", "n1", "n2")
	c.runs("n2", "1.0.0", "sha256:old")
	c.done(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: stagedID})
	c.staged("1.1.0", "sha256:new")
	const why = "name-of-n1 already ran a later version than 1.0.0"
	p := c.look("n1")
	soaks := model.Options{Soak: control.DefaultSoak}
	if note := control.FirstNote(p, p.Default(), soaks, "admin"); !strings.Contains(note, "cannot be rolled back ("+why) {
		t.Errorf("start note: %s", note)
	}
	if found := control.NoWayBack(p, p.Default()); len(found) != 1 || found[0].Refuses() || !strings.Contains(found[0].What, why) {
		t.Errorf("a check finds %+v", found)
	}
	if found := control.IneffectiveOptions(p, p.Default(), model.Options{OnFailure: model.OnFailureRollback}); len(found) != 1 {
		t.Errorf("with a rollback on failure it finds %+v", found)
	}
	c.done(fsm.OpUpgradeBegin, fsm.UpgradeStart{ID: "next", Options: soaks, Members: control.Rows(p, p.Default(), nil)})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "next", From: model.PhaseChecking, To: model.PhaseFinished})
	c.runs("n2", "1.1.0", "sha256:new")
	if w := report.Waiting(c.look("n1"), c.look("n1").Default()); !strings.Contains(w.What, "it cannot be rolled back: "+why) || strings.Contains(strings.Join(w.Choices, " "), "rollback") {
		t.Errorf("Waiting = %+v", w)
	}
	if err := c.members["n1"].up.Control.Rollback(t.Context(), "admin"); model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "ha remove name-of-n1") {
		t.Errorf("rolled back: %v", err)
	}
}

func TestRollback_SecondRequestResumesPausedRollback(t *testing.T) {
	u, l := finishedUpgrade(t, model.Options{})
	l.done(t, fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: "u", By: "admin"})
	l.done(t, fsm.OpUpgradeRevert, fsm.UpgradeRevert{ID: "u", From: model.PhaseFinished, Going: []string{"n1"}})
	l.done(t, fsm.OpUpgradePause, fsm.UpgradePause{ID: "u", By: "eve"})
	if err := u.Control.Rollback(t.Context(), "admin"); err != nil {
		t.Fatal(err)
	}
	if now, _ := l.params(t, u); now["paused"] != nil {
		t.Errorf("still paused by %+v", now["paused"])
	}
}

func TestHistory_AttemptsPerRun(t *testing.T) {
	u, l := finishedUpgrade(t, model.Options{})
	l.done(t, fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: "u", By: "admin"})
	l.done(t, fsm.OpUpgradeRevert, fsm.UpgradeRevert{ID: "u", From: model.PhaseFinished, Going: []string{"n1"}})
	l.done(t, fsm.OpTurnBack, fsm.TurnRef{ID: "u", Member: "n1", Attempt: 1})
	l.done(t, fsm.OpTurnClaim, fsm.TurnClaim{ID: "u", Member: "n1", Attempt: 1, Boot: "b"})
	l.done(t, fsm.OpTurnStep, fsm.TurnStep{ID: "u", Member: "n1", Attempt: 1, From: model.StepClaimed, To: model.StepReverted})
	l.done(t, fsm.OpUpgradeReverted, fsm.UpgradeReverted{ID: "u", Back: model.BackDone})
	p, err := u.Look()
	if err != nil {
		t.Fatal(err)
	}
	l.done(t, fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", Members: control.Rows(p, p.Default(), nil)})
	l.done(t, fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseRolling})
	l.done(t, fsm.OpTurnGrant, fsm.TurnRef{ID: "u", Member: "n1", Attempt: 2})
	l.done(t, fsm.OpTurnClaim, fsm.TurnClaim{ID: "u", Member: "n1", Attempt: 2, Boot: "b"})
	l.done(t, fsm.OpTurnStep, fsm.TurnStep{ID: "u", Member: "n1", Attempt: 2, From: model.StepClaimed, To: model.StepDone})
	l.done(t, fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseRolling, To: model.PhaseFinished})
	if _, past := l.params(t, u); past.Members[0].Attempts != 1 {
		t.Errorf("%+v", past.Members[0])
	}
}

// A member reports the loss of its previous binary. A rollback is then refused, since it would leave two
// versions.
func TestRollback_PreviousBinaryLost(t *testing.T) {
	c := newFleet(t, executable(t), "n1", "n2")
	c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: stagedID, Options: model.Options{Hold: true}, Members: c.look("n1").Default().Members})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: stagedID, From: model.PhaseChecking, To: model.PhaseFinished})
	u := c.members["n2"].up
	reports := func() bool {
		t.Helper()
		for range 2 { // the second call changes nothing
			if _, err := u.report(t.Context(), c.look("n2")); err != nil {
				t.Fatal(err)
			}
		}
		return rollout.KeepsNone(c.look("n1").Members["n2"])
	}
	if reports() {
		t.Errorf("issues although the binary is kept: %q", c.look("n1").Members["n2"].Issues)
	}
	aside := u.Daemon.Own.Previous() + ".aside"
	if err := os.Rename(u.Daemon.Own.Previous(), aside); err != nil {
		t.Fatal(err)
	}
	if !reports() {
		t.Error("the lost binary is not reported")
	}
	by := c.members["n1"].up.Control
	if err := by.Rollback(t.Context(), "admin"); model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "name-of-n2 has lost its previous binary") {
		t.Errorf("rolled back: %v", err)
	}
	if err := os.Rename(aside, u.Daemon.Own.Previous()); err != nil {
		t.Fatal(err)
	}
	if reports() {
		t.Error("the restored binary is still reported as lost")
	}
	if err := by.Rollback(t.Context(), "admin"); err != nil {
		t.Error(err)
	}
}
