package replay

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// scenarioServices is an upgrade of a service that fails during its soak, and passes its point of no return
// in the next run. It is then parked, and recalled for a lagging host. A restart follows.
func scenarioServices(int) []fsm.Command {
	const id, restart, name = "services", "restart", "kv"
	archive := model.Archive{Digest: id, Size: 1, Version: scenarioNew, Service: name,
		Services: []model.ServiceBuild{{Name: name, Version: scenarioNew, Image: "sha256:tree", Rollback: model.RollbackUntilLast}}}
	rows := []model.Progress{
		{ID: "n1", Service: name, Step: model.StepWaiting, From: scenarioOld, Image: "sha256:baseline"},
		{ID: "n2", Service: name, Step: model.StepExcluded, From: scenarioOld, Image: "sha256:baseline"}}
	begin := []fsm.Command{
		fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: id, Members: rows, Options: model.Options{Soak: 2, More: map[string]string{model.OptionHealthWait: "1m"}}, Note: "started"}),
		fsm.New(fsm.OpUpgradeChecked, fsm.UpgradeChecked{ID: id, Run: 1, Member: "n1", Note: "checked"}),
		fsm.New(fsm.OpServiceBackup, fsm.ServiceBackup{ID: id, Member: "n1", Backup: model.ServiceBackup{Service: name, Member: "n1", Path: "/backup", Run: 1}}),
		scenarioMove(id, model.PhaseChecking, model.PhaseRolling),
		fsm.New(fsm.OpUpgradePass, fsm.UpgradePass{ID: id, To: name}),
	}
	restarted := archive
	restarted.Digest, restarted.Size, restarted.Restart = restart, 0, true
	return slices.Concat(scenarioStagedWith(id, archive), begin, scenarioTurn(id, "n1", 1, fsm.OpTurnGrant, model.StepDone), []fsm.Command{
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "n1", Name: "n1", Services: []model.Instance{{Service: name, Version: scenarioNew, Image: "sha256:tree"}}}}),
		fsm.New(fsm.OpUpgradeEvent, fsm.UpgradeEvent{ID: id, Member: "n1", Leader: "n2", Took: "1ms", Note: "handed over"}),
		fsm.New(fsm.OpUpgradeSoak, fsm.UpgradeSoak{ID: id, Run: 1, Passed: 1}),
		fsm.New(fsm.OpUpgradeSick, fsm.UpgradeSick{ID: id, Run: 1, Service: name, Member: "n1", Reason: "drill", Note: "sick"}),
		scenarioMove(id, model.PhaseRolling, model.PhaseFailed),
		begin[0], begin[3], begin[4],
		fsm.New(fsm.OpUpgradeApprove, fsm.UpgradeApprove{ID: id, Run: 2, By: "admin"}),
		fsm.New(fsm.OpUpgradePoint, fsm.UpgradePoint{ID: id, Reason: "drill"}),
		fsm.New(fsm.OpTurnWave, fsm.TurnWave{ID: id, Run: 2, Wave: 1, Pass: name, Members: []string{"n1"}, Note: "wave"}),
		fsm.New(fsm.OpTurnWithdraw, fsm.TurnRef{ID: id, Member: "n1", Attempt: 1}),
		fsm.New(fsm.OpUpgradeSkip, fsm.UpgradeMember{ID: id, Member: "n1"}),
		scenarioMove(id, model.PhaseRolling, model.PhaseVerifying), scenarioMove(id, model.PhaseVerifying, model.PhaseFinished),
		fsm.New(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: id, Without: []string{"n2"}, Note: "completed"}),
		fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: id}),
		fsm.New(fsm.OpUpgradeRecall, fsm.UpgradeMember{ID: id, Member: "n2", Note: "back"}),
		fsm.New(fsm.OpServiceRestart, fsm.ServiceRestart{Upgrade: model.Upgrade{ID: restart, Archive: restarted, Phase: model.PhaseStaged, Members: rows}, Note: "restart"}),
		fsm.New(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: restart}), fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: restart}),
	})
}

// scenarioReturn is a return to an earlier release, on an operator's word. It is stopped before its first turn.
func scenarioReturn(int) []fsm.Command {
	const id, name = "return", "kv"
	to := model.Archive{Digest: id, Version: scenarioOld, Service: name, Return: true,
		Services: []model.ServiceBuild{{Name: name, Version: scenarioOld, Image: "sha256:baseline"}}}
	up := model.Upgrade{ID: id, Archive: to, Phase: model.PhaseStaged, Options: model.Options{Ignore: []string{model.IgnoreData}},
		Members: []model.Progress{{ID: "n1", Service: name, Step: model.StepWaiting, From: scenarioNew, Image: "sha256:tree"}}}
	return []fsm.Command{
		fsm.New(fsm.OpServiceReturn, fsm.ServiceRestart{Upgrade: up, Note: "return"}),
		fsm.New(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: id}), fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: id}),
	}
}

// scenarioFinalize is an upgrade of a service with the commands rank, prepare and finalize. Its unprepare command is
// still pending at the end.
func scenarioFinalize(int) []fsm.Command {
	const id, name = "finalize", "db"
	archive := model.Archive{Digest: id, Size: 1, Version: scenarioNew, Service: name,
		Services: []model.ServiceBuild{{Name: name, Version: scenarioNew, Image: "sha256:tree", Commands: []string{"finalize", "prepare", "rank"}}}}
	prepare := func(from, to model.PreparationStep) fsm.Command {
		return fsm.New(fsm.OpServicePrepare, fsm.ServicePrepare{From: from, To: model.Preparation{Service: name, Upgrade: id, Step: to}, Note: string(to)})
	}
	return slices.Concat(scenarioStagedWith(id, archive), []fsm.Command{
		fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: id, Members: []model.Progress{{ID: "n1", Service: name, Step: model.StepWaiting}}}),
		fsm.New(fsm.OpUpgradeChecked, fsm.UpgradeChecked{ID: id, Run: 1, Member: "n1", Ranks: map[string]int{name: 1}}),
		scenarioMove(id, model.PhaseChecking, model.PhaseRolling),
		prepare("", model.PreparationRequested), prepare(model.PreparationRequested, model.PreparationDone),
		fsm.New(fsm.OpUpgradeSkip, fsm.UpgradeMember{ID: id, Member: "n1"}),
		prepare(model.PreparationDone, model.PreparationUndoing),
		scenarioMove(id, model.PhaseRolling, model.PhaseVerifying), scenarioMove(id, model.PhaseVerifying, model.PhaseFinished),
		fsm.New(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: id, Note: "completed"}),
		fsm.New(fsm.OpServiceFinalize, fsm.ServiceFinalize{ID: id, Run: 1, Service: name, Note: "finalized"}),
	})
}
