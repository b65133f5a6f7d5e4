package report

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func at(stamp string) time.Time {
	t, err := time.Parse(time.RFC3339, stamp)
	if err != nil {
		panic(err)
	}
	return t
}

// n1 is done, n2 was reverted before and has the turn again, n3 has left the cluster.
func TestFigures_Rollout(t *testing.T) {
	u := sample.Turn(sample.Done(sample.Rollout(), "n1"), "n2", model.StepLeaving)
	u.Started = "2026-11-21T10:00:00Z"
	u.Members[0].Claimed, u.Members[0].Settled = "2026-11-21T10:00:10Z", "2026-11-21T10:00:25.5Z"
	u.Members[1].Claimed, u.Members[1].Settled, u.Members[1].Since = "2026-11-21T10:01:00Z", "2026-11-21T10:00:40Z", "2026-11-21T10:01:02Z"
	members := sample.Upgraded("n1")
	n2 := members["n2"]
	n2.Name, n2.Verdict = "n1", &model.Verdict{Upgrade: "u1", Attempt: 1, Reason: "died 3 times"} // a duplicate name
	members["n2"] = n2
	delete(members, "n3")

	got := FiguresOf(ledger.Picture{Cluster: model.Cluster{Version: "1.0.0"}, Members: members, Runs: []*model.Upgrade{u}})

	want := Figures{Version: "1.0.0", Members: []MemberFigures{
		{ID: "n1", Name: "n1", Version: "1.1.0", Step: model.StepDone, Took: 15500 * time.Millisecond},
		{ID: "n2", Name: "n2", Version: "1.0.0", Step: model.StepLeaving, Since: at("2026-11-21T10:01:02Z"), Reverted: true, Turn: at("2026-11-21T10:01:00Z")},
		{ID: "n3", Name: "n3", Step: model.StepWaiting},
	}, Upgrade: &UpgradeFigures{From: "1.0.0", To: "1.1.0", Status: "working", Phase: "rolling", Progress: 0.3, Began: at(u.Started), Turn: time.Hour + 10*time.Second}}
	got.Runs = nil // see TestFigures_BakeAndWindowAreNotStuck
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if left, has := got.Left("n2"); !has || !left.Equal(at("2026-11-21T10:01:02Z")) {
		t.Errorf("n2 left at %s: %t", left, has)
	}
	if took := got.Upgrade.Took(at("2026-11-21T10:03:00Z")); took != 3*time.Minute {
		t.Errorf("so far it took %s", took)
	}
}

func TestFigures_ReportWhenOperatorIsNeeded(t *testing.T) {
	held := sample.Done(sample.Rollout(), "n1", "n2", "n3")
	held.Phase, held.Options.Hold = model.PhaseFinished, true
	soaking := sample.Done(sample.Rollout(), "n1", "n2", "n3")
	soaking.Phase, soaking.Options.Soak = model.PhaseFinished, time.Hour
	completed := sample.Done(sample.Rollout(), "n1", "n2", "n3")
	completed.Phase, completed.Completed = model.PhaseFinished, true
	paused := sample.Rollout()
	paused.Paused = &model.Pause{By: "admin"}
	for name, c := range map[string]struct {
		up   *model.Upgrade
		want bool
	}{
		"rolling":   {sample.Rollout(), false},
		"soaking":   {soaking, false},
		"completed": {completed, false},
		"held":      {held, true},
		"paused":    {paused, true},
		"failed":    {sample.FailedWith(model.StepReverted), true},
	} {
		members := sample.Members()
		if c.up.Phase == model.PhaseFinished {
			members = sample.Upgraded("n1", "n2", "n3")
		}
		if got := FiguresOf(ledger.Picture{Members: members, Runs: sample.Runs(c.up)}).Upgrade.Stuck; got != c.want {
			t.Errorf("%s: it needs an operator: %t, want %t", name, got, c.want)
		}
	}
}

func TestFigures_Rollback(t *testing.T) {
	for _, c := range []struct {
		name             string
		phase            model.Phase
		asked, back      string
		requested, stuck bool
	}{
		{"requested, running", model.PhaseReverting, "alice", "", true, false},
		{"requested, done", model.PhaseFailed, "alice", model.BackDone, true, false},
		{"requested, failed", model.PhaseFailed, "alice", model.BackFailed, true, true},
		{"automatic", model.PhaseFailed, "", model.BackDone, false, true},
		{"a stop was requested", model.PhaseRolling, "alice", "", false, false},
	} {
		u := sample.Rollout()
		u.Phase, u.Asked, u.Back = c.phase, c.asked, c.back
		if f := FiguresOf(ledger.Picture{Members: sample.Members(), Runs: []*model.Upgrade{u}}).Upgrade; f.RollbackRequested != c.requested || f.Stuck != c.stuck {
			t.Errorf("%s: %+v", c.name, f)
		}
	}
}

// A rollback gives every member the step "reverted", even those that never left the previous version.
// Those must not be counted as reverted.
func TestFigures_NoRevertCountedWithoutTurn(t *testing.T) {
	u := sample.Reverting()
	u.Member("n2").Attempt, u.Member("n2").Before = 1, 1
	for _, m := range FiguresOf(ledger.Picture{Members: sample.Members(), Runs: []*model.Upgrade{u}}).Members {
		if want := m.ID == "n2"; m.Reverted != want {
			t.Errorf("%s was reverted: %t, want %t", m.ID, m.Reverted, want)
		}
	}
}
