package report

import (
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestPastUpgrade(t *testing.T) {
	u := model.Upgrade{ID: "u", Archive: model.Archive{Digest: "ab", Version: "1.1.0"}, From: "1.0.0", Phase: model.PhaseChecking, Stop: true, By: "admin", Runs: 2,
		Staged: "2026-11-21T12:00:00Z", Started: "2026-11-21T12:01:00.5Z", Ended: "2026-11-21T13:01:00.7504Z", Final: "stopped",
		Options: model.Options{Deadline: time.Hour, Exclude: []string{"3"}},
		Members: []model.Progress{
			{ID: "1", Step: model.StepDone, Attempt: 2, Claimed: "2026-11-21T12:02:00Z", Settled: "2026-11-21T12:02:12.1Z"},
			{ID: "2", Step: model.StepFailed, Claimed: "2026-11-21T12:03:00Z", Settled: "2026-11-21T12:02:59Z"}, // by another clock
			{ID: "3", Step: model.StepExcluded},
		}}
	p := detailOf(u, []model.Member{{ID: "1", Name: "n1"}, {ID: "2", Name: "n2"}})
	if p.Status != "failed" || p.Took != "1h0m0.25s" || p.Archive != "sha256:ab" || p.From != "1.0.0" || p.To != "1.1.0" || p.Runs != 2 || p.Options.Deadline != "1h" {
		t.Errorf("%+v", p)
	}
	var members []string
	for _, m := range p.Members {
		members = append(members, m.Name+" "+m.Step+" "+m.Out)
	}
	want := []string{"n1 done 12.1s", "n2 failed 0s", "3 excluded "}
	if !slices.Equal(members, want) || !slices.Equal(p.Options.Exclude, []string{"3"}) {
		t.Errorf("%q, without %v, want %q", members, p.Options.Exclude, want)
	}
}

func TestSummary_FailureBeforeRollback(t *testing.T) {
	for reason, want := range map[string]string{
		"":             "rolled back to 1.0.0",
		"died 3 times": "rolled back to 1.0.0; it had failed on n2: died 3 times",
	} {
		u := sample.Reverting()
		u.Phase, u.Back, u.Final = model.PhaseFailed, model.BackDone, "rolled back to 1.0.0"
		u.Member("n2").Reason = reason
		u.Member("n3").Step, u.Member("n3").Reason = model.StepExcluded, "left out"
		if got := Summary(*u, sample.Members()).Final; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
