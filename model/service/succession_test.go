package stage

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestReplaceable(t *testing.T) {
	type change func(p *ledger.Picture, up *model.Upgrade)
	judge := func(change change) bool {
		up := &model.Upgrade{ID: "u", Phase: model.PhaseFailed, Runs: 1,
			Archive: model.Archive{Service: "shop", Services: []model.ServiceBuild{{Name: "shop", Image: "new"}}},
			Members: []model.Progress{{ID: "1", Service: "shop", Step: model.StepReverted, Image: "old"}}}
		p := ledger.Picture{Runs: []*model.Upgrade{up},
			Members: map[string]model.Member{"1": {ID: "1", Services: []model.Instance{{Service: "shop", Image: "old"}}}}}
		change(&p, up)
		return replaceable(p, up)
	}
	if !judge(func(*ledger.Picture, *model.Upgrade) {}) {
		t.Error("a failed upgrade that has left every host on the old version is not replaceable")
	}
	for name, change := range map[string]change{
		"it is only staged":        func(_ *ledger.Picture, up *model.Upgrade) { up.Phase = model.PhaseStaged },
		"it is Theseus's own":      func(_ *ledger.Picture, up *model.Upgrade) { up.Archive = model.Archive{} },
		"it is a restart":          func(_ *ledger.Picture, up *model.Upgrade) { up.Archive.Restart = true },
		"a host has a turn":        func(_ *ledger.Picture, up *model.Upgrade) { up.Turn = &model.Turn{Member: "1"} },
		"a host is to be reverted": func(_ *ledger.Picture, up *model.Upgrade) { up.Members[0].Step = model.StepReverting },
		"a rollback is due":        func(_ *ledger.Picture, up *model.Upgrade) { up.Rollback = "ann" },
		"a retry is scheduled":     func(_ *ledger.Picture, up *model.Upgrade) { up.Schedule = &model.Schedule{} },
		"a host runs its version":  func(p *ledger.Picture, _ *model.Upgrade) { p.Members["1"].Services[0].Image = "new" },
		"an attempt is open": func(p *ledger.Picture, _ *model.Upgrade) {
			p.ServiceData.Attempts = []model.Attempt{{Service: "shop"}}
		},
	} {
		if judge(change) {
			t.Errorf("replaceable, although %s", name)
		}
	}
}
