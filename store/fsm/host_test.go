package fsm

import (
	"errors"
	"slices"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
)

// twoHosts returns a cluster with the members n1 and n2.
func twoHosts(t *testing.T) *commands {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: Level}, Admin: model.User{Name: "admin"}})
	for _, id := range []string{"n1", "n2"} {
		c.must(OpMemberReport, MemberReport{Member: model.Member{ID: id, Name: id}})
	}
	return c
}

func patchStart(id string) HostsStart {
	return HostsStart{Upgrade: model.Upgrade{ID: id, Phase: model.PhaseStaged, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
		Members: []model.Progress{{ID: "n1", Step: model.StepWaiting}, {ID: "n2", Step: model.StepWaiting}}}}
}

// rollPatch takes the patch "p" to the rolling phase.
func (c *commands) rollPatch() {
	c.t.Helper()
	c.must(OpHostsStart, patchStart("p"))
	c.must(OpUpgradeMove, UpgradeMove{ID: "p", From: model.PhaseChecking, To: model.PhaseRolling})
}

var grantN1 = TurnRef{ID: "p", Member: "n1", Attempt: 1}

func maintenanceOf(member string) MaintenanceEnter {
	return MaintenanceEnter{Maintenance: model.Maintenance{ID: "m", Member: member}}
}

func (c *commands) wantMaintenance(want model.MaintenanceStep) {
	c.t.Helper()
	err := c.View(func(v *View) error {
		m, err := v.Maintenance()
		if m == nil && want != "" || m != nil && m.Step != want {
			c.t.Errorf("the maintenance is %+v, want the step %q", m, want)
		}
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

func TestGate_HostCommands(t *testing.T) {
	for _, op := range []Op{OpHostsStart, OpHostWork, OpHostGiveUp, OpMaintenanceEnter, OpMaintenanceStep, OpMaintenanceExit, OpPatchSchedule, OpPatchAttempt} {
		if at7, at8 := Gate(op, model.Cluster{Level: 7}), Gate(op, model.Cluster{Level: 8}); !errors.Is(at7, ErrGate) || at8 != nil {
			t.Errorf("%s: %v at level 7, and %v at level 8", op, at7, at8)
		}
	}
}

func TestHostsStart_ReplacesOnlyFailedRunOfHosts(t *testing.T) {
	c := twoHosts(t)
	c.answers(ErrInvalid, OpHostsStart, HostsStart{Upgrade: model.Upgrade{ID: "self", Phase: model.PhaseStaged}})
	c.rollPatch()
	c.answers(ErrConflict, OpHostsStart, patchStart("second"))
	c.must(OpUpgradeMove, UpgradeMove{ID: "p", From: model.PhaseRolling, To: model.PhaseFailed})
	c.must(OpHostsStart, patchStart("second"))
	c.wantHistory("p")

	c = twoHosts(t)
	c.staged("u")
	c.must(OpUpgradeStart, UpgradeStart{ID: "u"})
	c.must(OpUpgradeMove, UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseFailed})
	c.answers(ErrConflict, OpHostsStart, patchStart("p"))
}

func TestHostWork_OnlyInChecksOrOwnTurn(t *testing.T) {
	c := twoHosts(t)
	work := func(member string, run, attempt int) HostWork {
		return HostWork{ID: "p", Run: run, Member: member, Attempt: attempt, Work: model.HostWork{Stage: model.HostRebooting}}
	}
	c.must(OpHostsStart, patchStart("p"))
	c.answers(ErrConflict, OpHostWork, work("n1", 2, 0))
	c.must(OpHostWork, HostWork{ID: "p", Run: 1, Member: "n1"})
	c.must(OpUpgradeMove, UpgradeMove{ID: "p", From: model.PhaseChecking, To: model.PhaseRolling})
	c.answers(ErrConflict, OpHostWork, work("n1", 1, 0))
	c.must(OpTurnGrant, grantN1)
	c.answers(ErrConflict, OpHostWork, work("n2", 1, 1))
	c.answers(ErrConflict, OpHostWork, work("n1", 1, 2))
	c.must(OpHostWork, work("n1", 1, 1))
	if got := c.upgrade().Member("n1").Host; got.Stage != model.HostRebooting || got.Since == "" {
		t.Errorf("the work is %+v", got)
	}

	c.answers(ErrConflict, OpHostGiveUp, HostRef{Member: "n2"})
	c.must(OpHostGiveUp, HostRef{Member: "n1", By: "eve"})
	if u := c.upgrade(); u.Turn != nil || u.Member("n1").Step != model.StepFailed {
		t.Errorf("after giving up: %+v", u)
	}
	c.answers(ErrConflict, OpHostWork, work("n1", 1, 1))
}

func TestResume_AcceptsLosses(t *testing.T) {
	c := twoHosts(t)
	c.rollPatch()
	c.answers(ErrConflict, OpUpgradeResume, UpgradeResume{ID: "p"})
	accept := UpgradeResume{ID: "p", Ignore: model.IgnoreNetwork}
	c.must(OpUpgradeResume, accept)
	c.must(OpUpgradeResume, accept)
	if got := c.upgrade().Options.Ignore; len(got) != 1 || got[0] != model.IgnoreNetwork {
		t.Errorf("the run ignores %v", got)
	}
	if opensAt(t, New(OpUpgradeResume, accept)) != IdentityLevel {
		t.Error("the field must open at level 10")
	}
}

func TestMaintenance_ExcludesTurns(t *testing.T) {
	c := twoHosts(t)
	c.rollPatch()
	c.answers(ErrConflict, OpMaintenanceEnter, maintenanceOf("n2"))
	c.must(OpTurnGrant, grantN1)
	c.must(OpUpgradePause, UpgradePause{ID: "p", By: "admin"})
	c.answers(ErrConflict, OpMaintenanceEnter, maintenanceOf("n2"))
	c.must(OpTurnWithdraw, grantN1)
	c.must(OpMaintenanceEnter, maintenanceOf("n2"))

	c.must(OpUpgradeResume, UpgradeRef{ID: "p"})
	again := TurnRef{ID: "p", Member: "n1", Attempt: 2}
	c.answers(ErrConflict, OpTurnGrant, again)
	c.must(OpHostGiveUp, HostRef{Member: "n2"})
	c.must(OpTurnGrant, again)
}

func TestMaintenance_Steps(t *testing.T) {
	c := twoHosts(t)
	entered := MaintenanceStep{ID: "m", Member: "n1", From: model.MaintenanceEntering, To: model.MaintenanceEntered}
	c.answers(ErrNotFound, OpMaintenanceEnter, maintenanceOf("n9"))
	c.must(OpMaintenanceEnter, maintenanceOf("n1"))
	c.must(OpMaintenanceExit, MaintenanceExit{Member: "n1"})
	c.wantMaintenance("")
	c.answers(ErrConflict, OpMaintenanceStep, entered)

	c.must(OpMaintenanceEnter, maintenanceOf("n1"))
	c.answers(ErrConflict, OpHostsStart, patchStart("p"))
	c.answers(ErrConflict, OpMaintenanceStep, MaintenanceStep{ID: "earlier", Member: "n1", From: model.MaintenanceEntering})
	c.answers(ErrConflict, OpMaintenanceStep, MaintenanceStep{ID: "m", Member: "n2", From: model.MaintenanceEntering})
	c.must(OpMaintenanceStep, entered)
	c.answers(ErrConflict, OpMaintenanceEnter, maintenanceOf("n1"))
	c.answers(ErrConflict, OpMaintenanceExit, MaintenanceExit{Member: "n2"})
	c.must(OpMaintenanceExit, MaintenanceExit{Member: "n1"})
	c.wantMaintenance(model.MaintenanceExiting)
	c.answers(ErrConflict, OpMaintenanceStep, entered)
	c.answers(ErrConflict, OpMaintenanceEnter, maintenanceOf("n2"))
	c.answers(ErrConflict, OpMaintenanceEnter, MaintenanceEnter{Maintenance: model.Maintenance{ID: "other", Member: "n1", By: "bob"}})
	c.must(OpMaintenanceEnter, maintenanceOf("n1"))

	c.must(OpMemberRemove, MemberRemove{ID: "n2"})
	c.wantMaintenance(model.MaintenanceEntering)
	c.must(OpMemberRemove, MemberRemove{ID: "n1"})
	c.wantMaintenance("")
}

func TestPatchSchedule_OnePatchPerOpening(t *testing.T) {
	c := twoHosts(t)
	set := PatchSchedule{Schedule: &model.PatchSchedule{Window: "02:00-05:00"}}
	scheduled := func(id, closes string) HostsStart { s := patchStart(id); s.Closes = closes; return s }
	refusal := PatchAttempt{Attempt: model.PatchAttempt{Closes: "monday", Refusal: "n2 is down"}}
	c.answers(ErrNotFound, OpPatchSchedule, PatchSchedule{})
	c.answers(ErrConflict, OpHostsStart, scheduled("p", "monday"))

	c.must(OpPatchSchedule, set)
	c.must(OpPatchAttempt, refusal)
	c.must(OpHostsStart, scheduled("p", "monday"))
	c.must(OpUpgradeMove, UpgradeMove{ID: "p", From: model.PhaseChecking, To: model.PhaseFailed})
	c.must(OpUpgradeClear, UpgradeRef{ID: "p"})
	c.answers(ErrConflict, OpPatchAttempt, refusal)
	c.must(OpPatchSchedule, set)
	c.answers(ErrConflict, OpHostsStart, scheduled("second", "monday"))
	c.must(OpHostsStart, scheduled("second", "tuesday"))
}

func TestCheck_HostRecords(t *testing.T) {
	for _, key := range [][]byte{keyMaintenance, scheduleKey(""), scheduleKey("monthly")} {
		c := twoHosts(t)
		err := c.db.Update(func(tx *bolt.Tx) error { return tx.Bucket(bucketRecords).Put(key, []byte(`{"later":1}`)) })
		if err != nil || c.View((*View).Check) == nil {
			t.Errorf("%s with an unknown field passes the check (%v)", key, err)
		}
	}
}

func TestHostsStart_Offline(t *testing.T) {
	c := twoHosts(t)
	offline := func(id, digest string) HostsStart {
		s := patchStart(id)
		s.Upgrade.Archive = model.Archive{Digest: digest, Hosts: &model.HostRun{Patch: true, Offline: true}}
		return s
	}
	wantKept := func(want ...string) {
		t.Helper()
		var got []string
		if err := c.View(func(v *View) (err error) { got, err = v.Archives(); return err }); err != nil || !slices.Equal(got, want) {
			t.Errorf("the members keep the packages %q, want %q (%v)", got, want, err)
		}
	}
	c.answers(ErrConflict, OpHostsStart, offline("p", "debs"))
	staged := offline("s", "debs").Upgrade
	c.must(OpStageAnnounce, StageAnnounce{Staging: model.Staging{ID: "s", Archive: staged.Archive}})
	c.must(OpStageCommit, StageCommit{ID: "s", Upgrade: staged})
	c.answers(ErrConflict, OpHostsStart, offline("p", "other debs"))
	c.answers(ErrConflict, OpHostsStart, patchStart("online"))

	c.must(OpHostsStart, offline("p", "debs"))
	c.wantHistory()
	wantKept("debs")
	c.must(OpUpgradeMove, UpgradeMove{ID: "p", From: model.PhaseChecking, To: model.PhaseFailed})
	c.must(OpHostsStart, patchStart("online"))
	c.wantHistory("p")
	wantKept()
}

func TestGate_ManifestCommands(t *testing.T) {
	a := model.Archive{Service: "db", Services: []model.ServiceBuild{{Name: "db", Commands: []string{"drain", "prepare"}}}}
	wantOpenAt(t, 8,
		New(OpStageAnnounce, StageAnnounce{Staging: model.Staging{Archive: a}}),
		New(OpServiceRestart, ServiceRestart{Upgrade: model.Upgrade{Archive: a}}),
		New(OpUpgradeChecked, UpgradeChecked{Ranks: map[string]int{"db": 1}}))
}

func TestPreparation_NotUndoneWhileNeeded(t *testing.T) {
	c := twoHosts(t)
	step := func(from, to model.PreparationStep) ServicePrepare {
		return ServicePrepare{From: from, To: model.Preparation{Service: "db", Step: to}}
	}
	c.must(OpMemberReport, MemberReport{Member: model.Member{ID: "n1", Name: "n1", Services: []model.Instance{{Service: "db"}}}})
	c.rollPatch()
	c.must(OpServicePrepare, step("", model.PreparationDone))
	c.answers(ErrConflict, OpServicePrepare, step("", model.PreparationRequested))
	c.answers(ErrConflict, OpServicePrepare, step(model.PreparationDone, model.PreparationUndoing))
	c.answers(ErrConflict, OpHostGiveUp, HostRef{})
	c.must(OpUpgradeSkip, UpgradeMember{ID: "p", Member: "n1"})
	c.must(OpServicePrepare, step(model.PreparationDone, model.PreparationUndoing))
}

func TestGate_WholeHost(t *testing.T) {
	others := model.Archive{Hosts: &model.HostRun{Patch: true, RestartOthers: true}}
	undo := model.Archive{Hosts: &model.HostRun{Patch: true, Undo: true}}
	wantOpenAt(t, 9,
		New(OpHostsStart, HostsStart{Upgrade: model.Upgrade{Archive: others}}),
		New(OpHostsStart, HostsStart{Upgrade: model.Upgrade{Archive: undo}}),
		New(OpStageAnnounce, StageAnnounce{Staging: model.Staging{Archive: others}}),
		New(OpMaintenanceStep, MaintenanceStep{Serving: true}),
		New(OpMaintenanceEnter, MaintenanceEnter{Maintenance: model.Maintenance{Serving: true}}))
	for _, s := range []model.PatchSchedule{{NoReboot: true}, {RestartOthers: true}, {Options: &model.PatchOptions{}}} {
		wantOpenAt(t, 9, New(OpPatchSchedule, PatchSchedule{Schedule: &s}))
	}
	one := []string{"ssh.service"}
	for _, w := range []model.HostWork{{Others: one}, {Stale: one}, {Warnings: one}, {Unplanned: one},
		{Undo: &model.HostUndo{}}, {Stage: model.HostUndoing}, {Packages: []model.PackageChange{{SecurityUnknown: true}}}} {
		wantOpenAt(t, 8, New(OpHostWork, HostWork{Work: HostWorkAt(8, w)}))
		rows := []model.Progress{{Host: &w}}
		wantOpenAt(t, 9,
			New(OpHostWork, HostWork{Work: HostWorkAt(9, w)}),
			New(OpUpgradeStart, UpgradeStart{Members: rows}),
			New(OpHostsStart, HostsStart{Upgrade: model.Upgrade{Members: rows}}))
	}
}

// Operators and tests read from the features whether the cluster has reached this build's level.
func TestFeatures_OffBelowTheirLevel(t *testing.T) {
	for level, want := range map[int][]string{
		8: {"whole-host", "cluster-identity", "proxy-order", "proofs", "steering", "observer-waves", "migration-record",
			"service-migrations", "level-14"},
		9: {"cluster-identity", "proxy-order", "proofs", "steering", "observer-waves", "migration-record",
			"service-migrations", "level-14"},
		10: {"proxy-order", "proofs", "steering", "observer-waves", "migration-record",
			"service-migrations", "level-14"},
		11:    {"migration-record", "service-migrations", "level-14"},
		12:    {"service-migrations", "level-14"},
		13:    {"level-14"},
		Level: nil,
	} {
		for _, f := range Features() {
			if off := f.Gate(model.Cluster{Level: level, Version: "2.0.0"}) != nil; off != slices.Contains(want, f.Name) {
				t.Errorf("%s is off at level %d: %t", f.Name, level, off)
			}
		}
	}
}
