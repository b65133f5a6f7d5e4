package report

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestOutcome(t *testing.T) {
	in := func(p model.Phase, change func(*model.Upgrade)) *model.Upgrade {
		return sample.Asking(sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase, u.Options.Soak = p, time.Hour }), change)
	}
	as := func(*model.Upgrade) {}
	for _, c := range []struct {
		name string
		u    *model.Upgrade
		want model.Outcome
	}{
		{"staged", in(model.PhaseStaged, as), ""},
		{"rolling", in(model.PhaseRolling, as), ""},
		{"being rolled back", in(model.PhaseReverting, as), ""},
		{"about to be rolled back", in(model.PhaseFinished, func(u *model.Upgrade) { u.Rollback = "admin" }), ""},
		{"soaking", in(model.PhaseFinished, as), model.OutcomeSoaking},
		{"waits for a member after its soak", in(model.PhaseFinished, func(u *model.Upgrade) { u.Soaked = time.Hour }), model.OutcomeHeld},
		{"held", in(model.PhaseFinished, func(u *model.Upgrade) { u.Options = model.Options{Hold: true} }), model.OutcomeHeld},
		{"in the background", in(model.PhaseFinished, func(u *model.Upgrade) { u.Options = model.Options{Mode: model.ModeBackground} }), model.OutcomeHeld},
		{"completed", in(model.PhaseFinished, func(u *model.Upgrade) { u.Completed = true }), model.OutcomeCompleted},
		{"failed", in(model.PhaseFailed, as), model.OutcomeFailed},
		{"rolled back", in(model.PhaseFailed, func(u *model.Upgrade) { u.Back = model.BackDone }), model.OutcomeRolledBack},
		{"could not be rolled back", in(model.PhaseFailed, func(u *model.Upgrade) { u.Back = model.BackFailed }), model.OutcomeFailed},
	} {
		if got := outcomeOf(c.u); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
	if got := pastOutcome(*in(model.PhaseRolling, func(u *model.Upgrade) { u.Stop = true })); got != model.OutcomeStopped {
		t.Errorf("unstaged while running: %q", got)
	}
}

func TestFinalState_CauseOfRollback(t *testing.T) {
	const (
		automatic = "T rolling back to 1.0.0: n3: not verified within 1h"
		done      = "rolled back to 1.0.0"
		failed    = "the rollback to 1.0.0 failed: n2: not back"
	)
	for name, c := range map[string]struct {
		back, final string
		transcript  []string
		want        string
	}{
		"automatic": {model.BackDone, done, []string{automatic}, done + "; cause: n3: not verified within 1h"},
		"automatic, and it failed": {model.BackFailed, failed, []string{automatic},
			failed + "; cause of the rollback: n3: not verified within 1h"},
		"failed for its cause": {model.BackFailed, failed, []string{"T rolling back to 1.0.0: n2: not back"}, failed},
		"requested in a later run": {model.BackDone, done,
			[]string{automatic, "T rolling back to 1.0.0, asked by a: b"}, done},
		"a later run failed": {"", "n1: no room", []string{automatic}, "n1: no room"},
	} {
		u := sample.Reverting()
		u.Phase, u.Back, u.Final = model.PhaseFailed, c.back, c.final
		u.Transcript = c.transcript
		if c.want != c.final {
			u.Member("n2").Reason = "not verified" // the history must not add a second cause
		}
		p := ledger.Picture{Runs: []*model.Upgrade{u}, Members: sample.Members()}
		if got := Profile(p, p.Default()).Params["final-state"]; got != c.want {
			t.Errorf("%s: the profile has %q, want %q", name, got, c.want)
		}
		if got := Summary(*u, p.Members).Final; got != c.want {
			t.Errorf("%s: the history has %q, want %q", name, got, c.want)
		}
	}
}
