package replay

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
)

// scenarioHosts plays a maintenance, then a scheduled patch whose first turn is given up, then a reboot that
// replaces the failed patch and finishes.
func scenarioHosts(level int) []fsm.Command {
	const patch, reboot, closes = "patch", "reboot", "2002-01-01T05:00:00Z"
	staged := func(id string, order model.HostRun) model.Upgrade {
		return model.Upgrade{ID: id, Archive: model.Archive{Digest: id, Hosts: &order}, Phase: model.PhaseStaged, By: "admin",
			Members: []model.Progress{{ID: "n1", Step: model.StepWaiting}, {ID: "n2", Step: model.StepWaiting}}}
	}
	maintenance := func(from, to model.MaintenanceStep) fsm.Command {
		return fsm.New(fsm.OpMaintenanceStep, fsm.MaintenanceStep{ID: "maintenance", Member: "n2", From: from, To: to})
	}
	n1 := fsm.TurnRef{ID: patch, Member: "n1", Attempt: 1}
	work := model.HostWork{Packages: []model.PackageChange{{Name: "libc6", From: "1", To: "2", Security: true}}, Restart: []string{"kv"}, Before: model.Boot{ID: "b", Kernel: "6.1"}}
	work.Others, work.Stale, work.Warnings = []string{"ssh.service"}, []string{"dbus.service"}, []string{"drill"}
	work = fsm.HostWorkAt(level, work)
	installing := work
	installing.Stage = model.HostInstalling
	return slices.Concat([]fsm.Command{
		fsm.New(fsm.OpMaintenanceEnter, fsm.MaintenanceEnter{Maintenance: model.Maintenance{ID: "maintenance", Member: "n2", By: "admin", Reason: "drill", Stop: true}}),
		maintenance(model.MaintenanceEntering, model.MaintenanceEntered),
		fsm.New(fsm.OpPatchSchedule, fsm.PatchSchedule{Schedule: &model.PatchSchedule{Window: "02:00-05:00"}, By: "admin"}),
		fsm.New(fsm.OpPatchAttempt, fsm.PatchAttempt{Attempt: model.PatchAttempt{Closes: closes, Refusal: "drill"}}),
		fsm.New(fsm.OpMaintenanceExit, fsm.MaintenanceExit{Member: "n2"}),
		maintenance(model.MaintenanceExiting, ""),

		fsm.New(fsm.OpHostsStart, fsm.HostsStart{Upgrade: staged(patch, model.HostRun{Patch: true, Reboot: model.RebootIfNeeded}), Closes: closes, Note: "started"}),
		fsm.New(fsm.OpHostWork, fsm.HostWork{ID: patch, Run: 1, Member: "n1", Work: work, Note: "planned"}),
		scenarioMove(patch, model.PhaseChecking, model.PhaseRolling),
		fsm.New(fsm.OpTurnGrant, n1), fsm.New(fsm.OpTurnClaim, fsm.TurnClaim{ID: patch, Member: "n1", Attempt: 1, Boot: "b"}),
		fsm.New(fsm.OpHostWork, fsm.HostWork{ID: patch, Run: 1, Member: "n1", Attempt: 1, Work: installing}),
		fsm.New(fsm.OpHostGiveUp, fsm.HostRef{Member: "n1", By: "admin", Note: "given up"}),
		scenarioMove(patch, model.PhaseRolling, model.PhaseFailed),

		fsm.New(fsm.OpHostsStart, fsm.HostsStart{Upgrade: staged(reboot, model.HostRun{Reboot: model.RebootAlways}), Note: "started"}),
		scenarioMove(reboot, model.PhaseChecking, model.PhaseRolling),
	}, scenarioTurn(reboot, "n1", 1, fsm.OpTurnGrant, model.StepDone), []fsm.Command{
		fsm.New(fsm.OpUpgradeSkip, fsm.UpgradeMember{ID: reboot, Member: "n2"}),
		scenarioMove(reboot, model.PhaseRolling, model.PhaseVerifying), scenarioMove(reboot, model.PhaseVerifying, model.PhaseFinished),
		fsm.New(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: reboot, Note: "completed"}),
	}, scenarioEstate(level), scenarioBlame(level))
}

// scenarioEstate plays a patch whose first host bakes, and a maintenance beside it. The patch is then stopped.
func scenarioEstate(level int) []fsm.Command {
	if level < fsm.EstateLevel {
		return nil
	}
	const id = "estate"
	patch := model.Upgrade{ID: id, Archive: model.Archive{Digest: id, Hosts: &model.HostRun{Patch: true}}, Phase: model.PhaseStaged,
		Options: model.Options{First: []string{"n1"}, More: map[string]string{model.OptionFirst: "env=staging"}},
		Members: []model.Progress{{ID: "n1", Step: model.StepWaiting}, {ID: "n2", Step: model.StepWaiting}}}
	return slices.Concat([]fsm.Command{
		fsm.New(fsm.OpMemberRole, fsm.MemberRole{ID: "n1"}),
		fsm.New(fsm.OpHostsLabel, fsm.HostsLabel{Members: []string{"n1"}, Set: model.Labels{"env": "staging"}}),
		fsm.New(fsm.OpRetentionSet, model.Retention{Days: 800}),
		fsm.New(fsm.OpHostObserve, fsm.HostObserve{Member: "n2", Changes: []model.HostChange{{Kind: model.ChangeFound}}}),
		fsm.New(fsm.OpHostsStart, fsm.HostsStart{Upgrade: patch, Note: "started"}),
		scenarioMove(id, model.PhaseChecking, model.PhaseRolling),
		fsm.New(fsm.OpHostWait, fsm.WaitOf(&patch, patch.Members[0], "drill")),
	}, scenarioProof(level, patch), scenarioWithhold(level), scenarioSetUp(level), scenarioTurn(id, "n1", 1, fsm.OpTurnLease, model.StepDone), []fsm.Command{
		fsm.New(fsm.OpMaintenanceEnter, fsm.MaintenanceEnter{Maintenance: model.Maintenance{ID: id, Member: "n2", Beside: true}}),
		fsm.New(fsm.OpMaintenanceExit, fsm.MaintenanceExit{Member: "n2"}),
		fsm.New(fsm.OpRunBake, fsm.RunBake{ID: id, Run: 1, Bake: model.Bake{Over: true}, Note: "baked"}),
		fsm.New(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: id}),
		fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: id}),
	})
}

func scenarioWithhold(level int) []fsm.Command {
	if level < fsm.IdentityLevel {
		return nil
	}
	drill := model.PackageVersion{Package: "drill", Version: "2"}
	return []fsm.Command{fsm.New(fsm.OpWithhold, model.Withheld{PackageVersion: drill}), fsm.New(fsm.OpAllow, drill)}
}

// scenarioBlame plays a patch whose failed turn withholds its update, and the repair of that host.
func scenarioBlame(level int) []fsm.Command {
	if level < fsm.IdentityLevel {
		return nil
	}
	const id = "blame"
	work := model.HostWork{Packages: []model.PackageChange{{Name: "drill", From: "1", To: "2"}}, Stage: model.HostInstalling}
	patch := model.Upgrade{ID: id, Archive: model.Archive{Digest: id, Hosts: &model.HostRun{Patch: true}}, Phase: model.PhaseStaged,
		Members: []model.Progress{{ID: "n1", Step: model.StepWaiting, Host: &work}}}
	return slices.Concat([]fsm.Command{
		fsm.New(fsm.OpHostsStart, fsm.HostsStart{Upgrade: patch, Note: "started"}),
		scenarioMove(id, model.PhaseChecking, model.PhaseRolling),
	}, scenarioTurn(id, "n1", 1, fsm.OpTurnGrant, model.StepFailed), []fsm.Command{
		scenarioMove(id, model.PhaseRolling, model.PhaseFailed),
		fsm.New(fsm.OpHostRepaired, fsm.UpgradeMember{ID: id, Member: "n1", Note: "repaired"}),
		fsm.New(fsm.OpAllow, fsm.Allow{Run: id}),
		fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: id}),
	})
}

// scenarioProof plays a host's record, a change of a run's window, an approval, a blackout and a source of alerts.
func scenarioProof(level int, run model.Upgrade) []fsm.Command {
	if level < fsm.ServingLevel {
		return nil
	}
	moved := run.Options
	moved.Window = "03:00-05:00"
	return []fsm.Command{
		fsm.New(fsm.OpHostProof, fsm.HostProof{Member: "n1", Host: patch.Proof{Packages: map[string]patch.Package{"drill": {Version: "2"}}}}),
		fsm.New(fsm.OpRunAmend, fsm.RunAmend{ID: run.ID, Run: 1, Before: run.Options, Options: moved, Note: "moved"}),
		fsm.New(fsm.OpRunApprove, fsm.RunApprove{Note: "approved",
			Approval: patch.Approval{UpdateApproval: model.UpdateApproval{Run: run.ID}, Versions: []string{"drill=2"}}}),
		fsm.New(fsm.OpBlackoutPut, fsm.BlackoutPut{Blackout: lease.Blackout{Blackout: model.Blackout{Name: "drill"}}}),
		fsm.New(fsm.OpBlackoutDelete, fsm.HoldRef{Name: "drill"}),
		fsm.New(fsm.OpAlertsPut, fsm.AlertsPut{Source: lease.AlertSource{AlertSource: model.AlertSource{Name: "drill"}},
			Server: model.AlertServer{URL: "http://drill.invalid"}}),
		fsm.New(fsm.OpAlertsSeen, fsm.AlertsSeen{Name: "drill", Seen: lease.AlertsSeen{Error: "drill"}}),
		fsm.New(fsm.OpAlertsDelete, fsm.HoldRef{Name: "drill"}),
	}
}
