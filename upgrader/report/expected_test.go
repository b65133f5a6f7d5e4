package report

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestEndOfTurns(t *testing.T) {
	now := time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC)
	stamp := func(ago time.Duration) string { return now.Add(-ago).Format(time.RFC3339Nano) }
	took := func(id string, d time.Duration) model.Progress {
		return model.Progress{ID: id, Step: model.StepDone, Claimed: stamp(time.Hour), Settled: stamp(time.Hour - d)}
	}
	waits := func(id string) model.Progress { return model.Progress{ID: id, Step: model.StepWaiting} }
	rolling := func(rows ...model.Progress) *model.Upgrade {
		return &model.Upgrade{ID: "u", Phase: model.PhaseRolling, Since: stamp(0), Members: rows, Options: model.Options{Probation: 10 * time.Second}}
	}
	before := []model.Upgrade{{ID: "u", Members: []model.Progress{took("n1", time.Hour)}}, {ID: "failed"},
		{ID: "before", Options: model.Options{Probation: time.Minute}, Members: []model.Progress{took("n1", 70*time.Second), took("n2", 90*time.Second)}}}
	out := waits("n2")
	out.Step, out.Claimed = model.StepLeaving, stamp(15*time.Second)
	late := out
	late.Claimed = stamp(time.Hour)
	slow := out
	slow.Claimed = stamp(28 * time.Second)
	tried := slow
	tried.Step, tried.Since = model.StepProbation, stamp(time.Second)
	back := took("n2", 20*time.Second)
	back.Step = model.StepReverting
	for _, one := range []struct {
		name    string
		up      *model.Upgrade
		summary []model.Upgrade
		turn    string
		left    time.Duration // -1 for no estimate
	}{
		{"no history", rolling(waits("n1"), waits("n2")), nil, "", -1},
		{"from the previous upgrade", rolling(waits("n1"), waits("n2"), waits("n3")), before, "", 20*time.Second + 40*time.Second + 30*time.Second},
		{"from this upgrade's turns", rolling(took("n1", 30*time.Second), waits("n2"), waits("n3")), before, "", time.Minute},
		{"a member is restarting", rolling(took("n1", 30*time.Second), out, waits("n3")), before, "n2", 45 * time.Second},
		{"a slow restart, with its probation to come", rolling(took("n1", 30*time.Second), slow, waits("n3")), nil, "n2", 40 * time.Second},
		{"on probation after a slow restart", rolling(took("n1", 30*time.Second), tried), nil, "n2", 9 * time.Second},
		{"a slow hand-over before the last turn", sample.Asking(rolling(took("n1", 30*time.Second), waits("n2")), func(up *model.Upgrade) { up.Since = stamp(27 * time.Second) }), nil, "", 10 * time.Second},
		{"the estimate has passed", rolling(took("n1", 30*time.Second), late, waits("n3")), before, "n2", -1},
		{"no turn granted yet", sample.Asking(rolling(took("n1", 30*time.Second), waits("n2")), func(up *model.Upgrade) { up.Since = stamp(20 * time.Second) }), nil, "", 10 * time.Second},
		{"the grant is overdue", sample.Asking(rolling(took("n1", 30*time.Second), waits("n2")), func(up *model.Upgrade) { up.Since = stamp(time.Minute) }), nil, "", -1},
		{"a wait began after a pause", sample.Asking(rolling(took("n1", 30*time.Second), waits("n2")), func(up *model.Upgrade) {
			up.Since, up.Wait = stamp(time.Hour), model.Wait{At: stamp(5 * time.Second), Passed: 5 * time.Second}
		}), nil, "", 20 * time.Second},
		{"rollback", rolling(back, took("n1", 20*time.Second)), nil, "", 20 * time.Second},
		{"paused", sample.Asking(rolling(took("n1", 30*time.Second), waits("n2")), func(up *model.Upgrade) { up.Paused = &model.Pause{} }), nil, "", -1},
		{"blocked", sample.Asking(rolling(took("n1", 30*time.Second), waits("n2")), func(up *model.Upgrade) { up.Wait.Why = "n2 is down" }), nil, "", -1},
	} {
		want := ""
		if one.left >= 0 {
			want = stampOf(now.Add(one.left))
		}
		if one.turn != "" {
			one.up.Turn = &model.Turn{Member: one.turn, Claimed: true}
		}
		if got := EndOfTurns(ledger.Picture{Runs: sample.Runs(one.up)}, one.up, one.summary, now); got != want {
			t.Errorf("%s: %q, want %q", one.name, got, want)
		}
	}
}

// The profile is cached while no record changes, so its expected end time must expire. A blocked rollout has
// no expected end time.
func TestExpectedEnd_OmittedIfPastOrBlocked(t *testing.T) {
	reported := func(end time.Time) model.Profile {
		return model.Profile{Params: map[string]any{"expected-end": stampOf(end)}}
	}
	if now := time.Now(); !Outlived(reported(now.Add(-time.Second))) || Outlived(reported(now.Add(time.Hour))) || Outlived(model.Profile{}) {
		t.Error("Outlived does not match the expected end")
	}
	p := ledger.Picture{Runs: []*model.Upgrade{sample.Turn(sample.Rollout(), "n2", model.StepLeaving)}, Unable: map[string]string{"n3": "its disk is full"}}
	if !Blocked(p, p.Default()) {
		t.Error("not blocked although n3 cannot work")
	}
	if p.Unable = map[string]string{"n2": "restarts"}; Blocked(p, p.Default()) {
		t.Error("blocked by n2's own restart")
	}
}

func TestEndOfTurns_ObserverWaves(t *testing.T) {
	now := time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC)
	p := ledger.Picture{Members: map[string]model.Member{}, Runs: []*model.Upgrade{{Phase: model.PhaseRolling, Since: stampOf(now)}}}
	p.Default().Options.More = map[string]string{model.OptionMaxUnavailable: "4"}
	for i, id := range "abcdefghijk" {
		p.Members[string(id)] = model.Member{Observer: i >= 3}
		p.Default().Members = append(p.Default().Members, model.Progress{ID: string(id), Step: model.StepWaiting})
	}
	*p.Default().Member("d") = model.Progress{ID: "d", Step: model.StepDone, Claimed: stampOf(now.Add(-time.Minute)), Settled: stampOf(now)}
	if got, want := EndOfTurns(p, p.Default(), nil, now), stampOf(now.Add(5*time.Minute)); got != want {
		t.Errorf("two waves and three voters end at %q, want %q", got, want)
	}
}
