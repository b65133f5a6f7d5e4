package replay

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// scenarioAttempts is an upgrade of a service whose first migration has an attempt, and whose second is deferred.
// before is the number of earlier entries.
func scenarioAttempts(before int) []fsm.Command {
	const id, name, image = "attempts", "shop", "sha256:tree"
	archive := model.Archive{Digest: id, Size: 1, Version: scenarioNew, Service: name,
		Services: []model.ServiceBuild{{Name: name, Version: scenarioNew, Image: image}},
		Migrations: []model.Migration{
			{Name: "add", Phase: model.Expand, Service: name},
			{Name: "fill", Phase: model.Migrate, Service: name}}}
	work := &model.ServiceJob{Package: name, Service: name, Version: scenarioNew, Image: image,
		Clusters: []model.MigrationTarget{{Hosts: []string{"n1"}}}}
	all := slices.Concat(scenarioStagedWith(id, archive), []fsm.Command{
		fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: id,
			Members: []model.Progress{{ID: "n1", Service: name, Step: model.StepWaiting}}}),
		fsm.New(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: id, Action: "add", Phase: model.Expand, Service: work}),
	})
	created := uint64(before + len(all))
	job, attempt := fsm.MigrationJob("add", created), fsm.AttemptID(created+2, scenarioTime)
	return append(all,
		fsm.New(fsm.OpJobTake, fsm.JobTake{ID: job, Runner: "n1"}),
		fsm.New(fsm.OpAttemptBegin, fsm.AttemptBegin{Job: job, Epoch: 1, Member: "n1", Note: "begins"}),
		fsm.New(fsm.OpAttemptSilence, fsm.AttemptSilence{ID: attempt, Why: "drill"}),
		fsm.New(fsm.OpAttemptReport, fsm.AttemptReport{ID: attempt, Member: "n1", Count: 1,
			Lines: []string{"progress 1 1"}, Done: 1, Total: 1, Gone: true, Note: "migrated"}),
		fsm.New(fsm.OpAttemptConfirm, fsm.AttemptConfirm{Job: job, Epoch: 1, Note: "confirmed"}),
		fsm.New(fsm.OpJobEnd, fsm.JobEnd{ID: job, Epoch: 1, To: model.JobDone}),
		fsm.New(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: id, Action: "fill", Phase: model.Migrate,
			Deferred: &fsm.Deferral{Clusters: []string{""}}}),
		fsm.New(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: id}),
		fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: id}),
	)
}

// scenarioOutage is an upgrade whose outage cannot hold its instance, and so goes back before it has stopped anything.
func scenarioOutage(before int) []fsm.Command {
	const id, name = "outage", "shop"
	archive := model.Archive{Digest: id, Size: 1, Version: scenarioNew, Service: name,
		Services:   []model.ServiceBuild{{Name: name, Version: scenarioNew, Image: "sha256:next"}},
		Migrations: []model.Migration{{Name: "rename", Phase: model.Offline, Service: name}}}
	planned := &model.Outage{Package: name, Run: id, Stage: model.OutagePlanned, Due: []model.Conversion{{Name: "rename"}},
		Instances: []model.OutageInstance{{Member: "n1", Service: name, Origin: "sha256:tree", Target: "sha256:next"}}}
	n1 := model.Member{ID: "n1", Name: "n1", Services: []model.Instance{{Service: name, Image: "sha256:tree"}}}
	all := slices.Concat(scenarioStagedWith(id, archive), []fsm.Command{
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: n1}),
		fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: id,
			Members: []model.Progress{{ID: "n1", Service: name, Step: model.StepWaiting}}}),
		fsm.New(fsm.OpOutagePlan, fsm.OutagePlan{ID: id, Run: 1, Check: model.DataCheck{Final: true}, Outage: planned}),
	})
	step := before + len(all)
	report := func(step int, failure string) fsm.Command {
		return fsm.New(fsm.OpOutageReport, fsm.OutageReport{Package: name, Step: step, Member: "n1",
			Results: []fsm.OutageResult{{Service: name, Failure: failure}}})
	}
	return append(all,
		fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: id, From: model.PhaseChecking, To: model.PhaseRolling}),
		fsm.New(fsm.OpOutageMove, fsm.OutageMove{ID: id, Step: step, To: model.OutageHolding}),
		report(step+1, "drill"),
		fsm.New(fsm.OpOutageMove, fsm.OutageMove{ID: id, Step: step + 1, To: model.OutageReturning, Failure: "drill"}),
		report(step+2, ""),
		fsm.New(fsm.OpOutageMove, fsm.OutageMove{ID: id, Step: step + 2, To: model.OutageReturned}),
		fsm.New(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: id}),
		fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: id}),
	)
}
