package service

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestReplaceable(t *testing.T) {
	type records struct {
		Members     map[string]model.Member
		ServiceData model.ServiceData
	}
	type change func(p *records, up *model.Upgrade)
	judge := func(change change) bool {
		up := &model.Upgrade{ID: "u", Phase: model.PhaseFailed, Runs: 1,
			Archive: model.Archive{Service: "shop", Services: []model.ServiceBuild{{Name: "shop", Image: "new"}}},
			Members: []model.Progress{{ID: "1", Service: "shop", Step: model.StepReverted, Image: "old"}}}
		p := records{Members: map[string]model.Member{"1": {ID: "1", Services: []model.Instance{{Service: "shop", Image: "old"}}}}}
		change(&p, up)
		return Replaceable(up, p.Members, p.ServiceData)
	}
	if !judge(func(*records, *model.Upgrade) {}) {
		t.Error("a failed upgrade that has left every host on the old version is not replaceable")
	}
	for name, change := range map[string]change{
		"it is only staged":        func(_ *records, up *model.Upgrade) { up.Phase = model.PhaseStaged },
		"it is Theseus's own":      func(_ *records, up *model.Upgrade) { up.Archive = model.Archive{} },
		"it is a restart":          func(_ *records, up *model.Upgrade) { up.Archive.Restart = true },
		"a host has a turn":        func(_ *records, up *model.Upgrade) { up.Turn = &model.Turn{Member: "1"} },
		"a host is to be reverted": func(_ *records, up *model.Upgrade) { up.Members[0].Step = model.StepReverting },
		"a rollback is due":        func(_ *records, up *model.Upgrade) { up.Rollback = "ann" },
		"a retry is scheduled":     func(_ *records, up *model.Upgrade) { up.Schedule = &model.Schedule{} },
		"a host runs its version":  func(p *records, _ *model.Upgrade) { p.Members["1"].Services[0].Image = "new" },
		"an attempt is open": func(p *records, _ *model.Upgrade) {
			p.ServiceData.Attempts = []model.Attempt{{Service: "shop"}}
		},
	} {
		if judge(change) {
			t.Errorf("replaceable, although %s", name)
		}
	}
}

func TestSupersedable(t *testing.T) {
	soaking := func() *model.Upgrade {
		return &model.Upgrade{ID: "u", Phase: model.PhaseFinished, Runs: 1,
			Archive: model.Archive{Service: "shop", Services: []model.ServiceBuild{{Name: "shop", Image: "new"}},
				Migrations: []model.Migration{{Name: "add", Phase: model.Expand}}},
			Migrated: []string{"add"},
			Members:  []model.Progress{{ID: "1", Service: "shop", Step: model.StepDone, Image: "old"}}}
	}
	if !Supersedable(soaking()) {
		t.Error("an upgrade that only soaks is not supersedable")
	}
	brings := func(phase model.MigrationPhase) func(*model.Upgrade) {
		return func(up *model.Upgrade) {
			up.Archive.Migrations = append(up.Archive.Migrations, model.Migration{Name: "more", Phase: phase})
		}
	}
	for name, change := range map[string]func(*model.Upgrade){
		"it is held":                    func(up *model.Upgrade) { up.Options.Hold = true },
		"it migrates in the background": func(up *model.Upgrade) { up.Options.Mode = model.ModeBackground },
		"it has passed its point":       func(up *model.Upgrade) { up.NoReturn = &model.NoReturn{} },
		"it waits before its point":     func(up *model.Upgrade) { up.Phase = model.PhaseRolling },
		"its migrate is unfinished":     brings(model.Migrate),
		"a contract would run":          brings(model.Contract),
		"finalize would run":            func(up *model.Upgrade) { up.Archive.Services[0].Commands = []string{"finalize"} },
		"its undo is the way back":      func(up *model.Upgrade) { up.Outage = &model.Outage{Stage: model.OutageUpgraded} },
		"a rollback is requested":       func(up *model.Upgrade) { up.Rollback = "ann" },
		"a host was left out":           func(up *model.Upgrade) { up.Members[0].Step = model.StepExcluded },
		"it is Theseus's own":           func(up *model.Upgrade) { up.Archive = model.Archive{} },
	} {
		up := soaking()
		if change(up); Supersedable(up) {
			t.Errorf("supersedable, although %s", name)
		}
	}
}
