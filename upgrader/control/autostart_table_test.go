package control

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func TestTable_Decisions(t *testing.T) {
	staged := &model.Upgrade{Phase: model.PhaseStaged}
	rolling := func(change func(*model.Upgrade)) *model.Upgrade {
		up := &model.Upgrade{Phase: model.PhaseRolling, Members: []model.Progress{{ID: "n1", Step: model.StepDone}, {ID: "n2", Step: model.StepWaiting}}}
		change(up)
		return up
	}
	as := func(*model.Upgrade) {}
	for name, c := range map[string]struct {
		s    situation
		want action
	}{
		"nothing is scheduled":          {situation{Upgrade: staged, leading: true, retryDue: true}, ""},
		"early":                         {situation{Upgrade: staged, leading: true, retryDue: true, hour: rollout.StartEarly}, ""},
		"due":                           {situation{Upgrade: staged, leading: true, retryDue: true, hour: rollout.StartDue}, begin},
		"due, and tried just now":       {situation{Upgrade: staged, leading: true, hour: rollout.StartDue}, ""},
		"due, and another member leads": {situation{Upgrade: staged, retryDue: true, hour: rollout.StartDue}, ""},
		"too late":                      {situation{Upgrade: staged, leading: true, hour: rollout.StartLate}, drop},
		"too late, and another leads":   {situation{Upgrade: staged, hour: rollout.StartLate}, ""},

		"the window is closed":           {situation{Upgrade: rolling(as), leading: true}, noteWindow},
		"the window is open":             {situation{Upgrade: rolling(as), leading: true, open: true}, ""},
		"window closed, on a follower":   {situation{Upgrade: rolling(as)}, ""},
		"window closed, a turn is open":  {situation{Upgrade: rolling(func(up *model.Upgrade) { up.Turn = &model.Turn{Member: "n2"} }), leading: true}, ""},
		"window closed, paused":          {situation{Upgrade: rolling(func(up *model.Upgrade) { up.Paused = &model.Pause{} }), leading: true}, ""},
		"window closed, no member waits": {situation{Upgrade: rolling(func(up *model.Upgrade) { up.Members = up.Members[:1] }), leading: true}, ""},
	} {
		if got := rollout.Decide(rows(), c.s); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
