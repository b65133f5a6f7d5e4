package report

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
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
