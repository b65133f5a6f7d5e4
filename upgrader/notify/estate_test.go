package notify

import (
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func patchOn(env string, phase model.Phase) *model.Upgrade {
	return &model.Upgrade{ID: env, Runs: 1, Phase: phase, Started: "2027-01-01T00:00:00Z",
		Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
		Options: model.Options{More: map[string]string{model.OptionOn: "env=" + env}},
		Members: []model.Progress{{ID: "1", Step: model.StepWaiting}}}
}

func TestDueNotices_EveryRun(t *testing.T) {
	p := ledger.Picture{Upgrade: patchOn("a", model.PhaseRolling), Others: []*model.Upgrade{patchOn("b", model.PhaseFailed)}}
	p.Upgrade.Bake = &model.Bake{Over: true, Superseded: []string{"redis 7"}}
	var got []string
	for _, n := range dueNotices(p, patchOn("c", model.PhaseFinished), patchOn("d", model.PhaseFinished)) {
		got = append(got, n.About.Upgrade+" "+n.Type)
	}
	if want := []string{"c upgrade.finished", "d upgrade.finished", "a patch.superseded", "b upgrade.failed"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestHeldUp_MustLast(t *testing.T) {
	s, began := New(Config{}), time.Now()
	p := ledger.Picture{Upgrade: patchOn("a", model.PhaseRolling)}
	for _, step := range []struct {
		minute time.Duration
		waits  string
		want   int
	}{{0, "db is ill", 0}, {3, "", 0}, {6, "db is ill", 0}, {11, "db is ill", 1}} {
		p.Upgrade.Members[0].Waits = step.waits
		if got := s.lasting(heldUp(p), began.Add(step.minute*time.Minute)); len(got) != step.want {
			t.Errorf("%+v: got %v", step, got)
		}
	}
}
