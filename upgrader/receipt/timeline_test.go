package receipt

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func at(second int) string { return time.Unix(int64(second), 0).UTC().Format(time.RFC3339Nano) }

// snapshots returns the record of a rollout, second by second: n2 restarts and is done, then the upgrade
// ends.
func snapshots() (all []ledger.Picture) {
	for second, step := range []model.Step{model.StepWaiting, model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation, model.StepDone, model.StepDone} {
		up := sample.Rollout()
		up.Started, up.Since = at(0), at(0)
		if row := up.Member("n2"); step != model.StepWaiting {
			row.Step, row.Since, row.Attempt, row.Claimed = step, at(min(second, 5)), 1, at(1)
			if step == model.StepDone {
				row.Settled = at(5)
			}
		}
		if second == 6 {
			up.Phase, up.Since, up.Ended = model.PhaseVerifying, at(6), at(6)
		}
		all = append(all, ledger.Picture{Runs: []*model.Upgrade{up}, Members: sample.Members()})
	}
	return all
}

func TestTimeline_OneTraceAcrossExec(t *testing.T) {
	took, parents, ids, traces := map[string]time.Duration{}, map[string]string{}, map[string]string{}, map[string]bool{}
	r := &trace.Recorder{Take: func(s trace.Span) {
		if _, twice := took[s.Name]; twice || s.Failed {
			t.Errorf("span %s is duplicated or failed: %+v", s.Name, s)
		}
		took[s.Name], parents[s.Name], ids[s.Name], traces[s.Trace()] = s.End.Sub(s.Start), s.Parent(), s.Span(), true
	}}
	leader, before, after := &Timeline{Self: "n1", Recorder: r}, &Timeline{Self: "n2", Recorder: r}, &Timeline{Self: "n2", Recorder: r}
	for second, p := range snapshots() {
		leader.Heed(p, true)
		if second <= 3 {
			before.Heed(p, false)
		}
		if second >= 3 {
			after.Heed(p, false)
		}
	}
	for name, want := range map[string]int{"claimed": 1, "draining": 1, "leaving": 1, "probation": 1, "turn of n2": 4, "rolling": 6, "upgrade to 1.1.0": 6} {
		if took[name] != time.Duration(want)*time.Second {
			t.Errorf("%s took %s, want %d s", name, took[name], want)
		}
	}
	if len(took) != 7 || len(traces) != 1 {
		t.Errorf("%d spans in %d traces: %v", len(took), len(traces), took)
	}
	for name, in := range map[string]string{"leaving": "turn of n2", "probation": "turn of n2", "turn of n2": "upgrade to 1.1.0", "rolling": "upgrade to 1.1.0"} {
		if parents[name] != ids[in] {
			t.Errorf("%s is not a child of %s", name, in)
		}
	}
}

func TestTimeline_FailedTurn(t *testing.T) {
	all := snapshots()[4:6]
	row := all[1].Default().Member("n2")
	row.Step, row.Reason = model.StepFailed, "it did not come back"
	why := map[string]string{}
	leader := &Timeline{Self: "n1", Recorder: &trace.Recorder{Take: func(s trace.Span) { why[s.Name] = s.Failure }}}
	for _, p := range all {
		leader.Heed(p, true)
	}
	if len(why) != 1 || why["turn of n2"] != "it did not come back" {
		t.Errorf("got %v", why)
	}
}

func TestTimeline_RequestedRollback(t *testing.T) {
	for asked, want := range map[string]bool{"alice": false, "": true} {
		all := snapshots()[5:]
		up := all[1].Default()
		up.Phase, up.Back, up.Asked = model.PhaseFailed, model.BackDone, asked
		failed := false
		leader := &Timeline{Self: "n1", Recorder: &trace.Recorder{Take: func(s trace.Span) { failed = failed || s.Failed }}}
		for _, p := range all {
			leader.Heed(p, true)
		}
		if failed != want {
			t.Errorf("requested by %q: a span failed: %t, want %t", asked, failed, want)
		}
	}
}
