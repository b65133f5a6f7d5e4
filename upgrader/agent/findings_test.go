package agent

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestHeldUp_NotByOwnEarlierFailure(t *testing.T) {
	patch := func(id string, step model.Step) *model.Upgrade {
		return &model.Upgrade{ID: id, Runs: 1, Phase: model.PhaseFailed, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
			Options: model.Options{More: map[string]string{model.OptionParallel: "1"}},
			Members: []model.Progress{{ID: "1", Step: step}, {ID: "2", Step: step}}}
	}
	p := ledger.Picture{Runs: []*model.Upgrade{patch("failed", model.StepFailed)}, Members: map[string]model.Member{}}
	for _, id := range []string{"1", "2", "3"} {
		p.Members[id] = model.Member{ID: id, Name: "n" + id, Services: []model.Instance{{Service: "db", Healthy: true}}}
	}
	if found := HeldUp(p, patch("failed", model.StepWaiting), lease.Seen{}); len(found) > 0 {
		t.Errorf("its repetition is held up: %v", found)
	}
	if found := HeldUp(p, patch("other", model.StepWaiting), lease.Seen{}); len(found) == 0 {
		t.Error("another run is not held up")
	}
}
