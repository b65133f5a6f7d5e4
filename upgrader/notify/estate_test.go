package notify

import (
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
)

func patchOn(env string, phase model.Phase) *model.Upgrade {
	return &model.Upgrade{ID: env, Runs: 1, Phase: phase, Started: "2027-01-01T00:00:00Z",
		Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
		Options: model.Options{More: map[string]string{model.OptionOn: "env=" + env}},
		Members: []model.Progress{{ID: "1", Step: model.StepWaiting}}}
}

func TestDueNotices_EveryRun(t *testing.T) {
	p := ledger.Picture{Runs: []*model.Upgrade{patchOn("a", model.PhaseRolling), patchOn("b", model.PhaseFailed)}}
	p.Default().Bake = &model.Bake{Over: true, Superseded: []string{"redis 7"}}
	var got []string
	for _, n := range worded(p, patchOn("c", model.PhaseFinished), patchOn("d", model.PhaseFinished)) {
		got = append(got, n.About.Upgrade+" "+n.Type)
	}
	if want := []string{"c upgrade.finished", "d upgrade.finished", "a patch.superseded", "b upgrade.failed"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestHeldUp_MustLast(t *testing.T) {
	s, began := New(&node.Node{}, nil, nil), time.Now()
	p := ledger.Picture{Runs: []*model.Upgrade{patchOn("a", model.PhaseRolling)}}
	for _, step := range []struct {
		minute time.Duration
		waits  string
		want   int
	}{{0, "db is ill", 0}, {3, "", 0}, {6, "db is ill", 0}, {11, "db is ill", 1}} {
		p.Default().Members[0].Waits = step.waits
		if got := s.lasting(heldUp(p), began.Add(step.minute*time.Minute)); len(got) != step.want {
			t.Errorf("%+v: got %v", step, got)
		}
	}
}

func TestDueNotices_Approval(t *testing.T) {
	approval := model.BakeWait{Cause: model.BakeApproval, Why: "an approval of its updates", Since: "2027-01-01T00:00:00Z"}
	due := func(level int, change func(*model.Upgrade)) (types, ids []string) {
		up := patchOn("a", model.PhaseRolling)
		up.Options.First = []string{"0"}
		up.Members = append(up.Members, model.Progress{ID: "0", Step: model.StepDone})
		up.Bake = &model.Bake{Wait: &approval}
		change(up)
		p := ledger.Picture{Cluster: model.Cluster{Level: level}, Runs: []*model.Upgrade{up}}
		for _, n := range slices.Concat(worded(p), heldUp(p)) {
			types = append(types, n.Type)
			ids = append(ids, n.ID)
		}
		return types, ids
	}
	types, ids := due(fsm.DataLevel, func(*model.Upgrade) {})
	if !slices.Equal(types, []string{model.NoticeApproval}) {
		t.Fatalf("got %q", types)
	}
	behindFault := func(up *model.Upgrade) {
		up.Bake = &model.Bake{Wait: &model.BakeWait{Member: "0", Cause: model.BakeSilent}, MoreWaits: []model.BakeWait{{Cause: model.BakeApproval}}}
	}
	if _, again := due(fsm.DataLevel, behindFault); !slices.Contains(again, ids[0]) {
		t.Error("behind another wait, the message is missing or is another")
	}
	paused := func(up *model.Upgrade) { up.Paused = &model.Pause{By: "eve"} }
	if types, _ := due(fsm.DataLevel, paused); !slices.Contains(types, model.NoticeWaiting) {
		t.Errorf("in a pause: got %q", types)
	}
}
