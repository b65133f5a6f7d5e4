package report

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// The choices in an upgrade of Theseus.
var (
	ownStart   = offer("theseus system upgrade start", "continue where it stopped, once `theseus system upgrade check` finds no problems")
	ownAgain   = offer("theseus system upgrade start", "upgrade to the new version again")
	ownForce   = offer("theseus system upgrade start --force", "retry this build, which failed before")
	ownPause   = offer("theseus system upgrade pause", "pause after the current step")
	ownResume  = offer("theseus system upgrade resume", "")
	ownBack    = kind.Self.Choices.Rollback
	ownUnstage = offer("theseus system upgrade unstage", "")
)

// Covers the description and the choices of each wait.
func TestWaiting_DescriptionAndChoices(t *testing.T) {
	paused := func(u *model.Upgrade) { u.Paused = &model.Pause{By: "admin", Since: "2026-11-21T10:05:00Z"} }
	undoes := func(u *model.Upgrade) {
		u.Archive.Migrations = []model.Migration{{Name: sample.Form, Phase: model.Migrate, Undo: true}}
	}
	phase := func(p model.Phase) func(*model.Upgrade) { return func(u *model.Upgrade) { u.Phase = p } }
	all := func() *model.Upgrade {
		return sample.Asking(sample.Done(sample.Rollout(), "n1", "n2", "n3"), phase(model.PhaseFinished))
	}
	discard := offer(unstageCommand, "delete this package, so that another can be staged")
	failed := func() *model.Upgrade {
		return sample.Asking(sample.Done(sample.Rollout(), "n1"), phase(model.PhaseFailed))
	}
	for _, c := range []struct {
		name    string
		u       *model.Upgrade
		bad     bool // the build failed before
		what    string
		choices []choice
	}{
		{"staged", sample.Asking(sample.Rollout(), phase(model.PhaseStaged)), false, "the operator", []choice{offer("theseus system upgrade start", ""), ownUnstage}},
		{"staged, a build that failed before", sample.Asking(sample.Rollout(), phase(model.PhaseStaged)), true, "the operator", []choice{ownForce, ownUnstage}},
		{"checking", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase, u.Runs = model.PhaseChecking, 2 }), false, "the trial run on n1, n2, n3, 2m at most", []choice{spec.Wait, ownPause, ownBack, kind.Self.Choices.Stop}},
		{"every trial run passed", sample.Checked(sample.Rollout()), false, "the backup that is made before the first member is upgraded", nil},
		{"a member does not answer", sample.Asking(sample.Rollout(), func(u *model.Upgrade) {
			u.Wait = model.Wait{For: rollout.WaitKey(u, true), Why: "n3 does not answer: start it"}
		}), false, "the next member to get the turn; blocked by: n3 does not answer: start it", nil},
		{"the first member is done", sample.Went(sample.Rollout(), "n2"), false, "n2 to prove that 1.1.0 works, and can be rolled back", []choice{spec.Wait, ownPause, ownBack, kind.Self.Choices.Stop}},
		{"the first member is done, in a window", sample.Asking(sample.Went(sample.Rollout(), "n2"), func(u *model.Upgrade) { u.Options.Window = "00:00-00:00 UTC" }), false, "n2 to prove that 1.1.0 works", nil},
		{"the canary passed", sample.Proved(sample.Went(sample.Rollout(), "n2")), false, "every other member to be up before the next one restarts", nil},
		{"a member restarts", sample.Turn(sample.Rollout(), "n2", model.StepLeaving), false, "n2 to be back on 1.1.0", []choice{spec.Wait, ownPause, ownBack, kind.Self.Choices.Stop}},
		{"a member restarts in a rollback", sample.BackTurn(sample.Reverting(), "n2", model.StepLeaving), false, "n2 to be back on 1.0.0", []choice{spec.Wait, ownPause, kind.Self.Choices.Stop}},
		{"paused", sample.Asking(sample.Rollout(), paused), false, "the operator: paused by admin", []choice{ownResume, ownBack, kind.Self.Choices.Stop}},
		{"paused during a turn", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepLeaving), paused), false, "n2 to be back on 1.1.0, 1h at most; then it pauses, asked by admin", []choice{spec.Wait, ownResume, ownBack, kind.Self.Choices.Stop}},
		{"a rollback is paused", sample.Asking(sample.Reverting("n2"), paused), false, "the operator: paused by admin", []choice{ownResume, kind.Self.Choices.Stop}},
		{"a rollback is paused during a turn", sample.Asking(sample.BackTurn(sample.Reverting(), "n2", model.StepLeaving), paused), false, "n2 to be back on 1.0.0, 1h at most; then it pauses, asked by admin", []choice{spec.Wait, ownResume, kind.Self.Choices.Stop}},
		{"a rollback with undone migrations", sample.Asking(sample.Reverting("n2"), undoes), false, "every other member to be up", []choice{spec.Wait, ownPause}},
		{"a paused rollback with undone migrations", sample.Asking(sample.Asking(sample.Reverting("n2"), undoes), paused), false, "the operator: paused by admin", []choice{ownResume}},
		{"stop asked", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepLeaving), func(u *model.Upgrade) { u.Stop = true }), false, "then the upgrade is deleted (stop was requested)", []choice{spec.Wait}},
		{"roll-back asked", sample.Asking(sample.Turn(sample.Rollout(), "n2", model.StepLeaving), func(u *model.Upgrade) { u.Rollback = "admin" }), false, "then every member is reverted (asked by admin)", []choice{spec.Wait, kind.Self.Choices.Stop}},
		{"blocked", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Wait = model.Wait{For: rollout.WaitKey(u, true), Why: "n3 is down"} }), false, "blocked by: n3 is down", []choice{spec.Wait, ownPause, ownBack, kind.Self.Choices.Stop}},
		{"an earlier wait's obstacle", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Wait = model.Wait{For: "another wait", Why: "n3 is down"} }), false, "every other member to be up before the next one restarts, or leadership to move to one that is done", nil},
		{"failed", failed(), false, "the operator", []choice{ownStart, ownBack, discard}},
		{"failed by its build", failed(), true, "the operator", []choice{ownForce, ownBack, discard}},
		{"rolled back", sample.Asking(failed(), func(u *model.Upgrade) { u.Back = model.BackDone }), false, "the operator", []choice{ownAgain, discard}},
		{"rollback failed", sample.Asking(failed(), func(u *model.Upgrade) { u.Back = model.BackFailed }), false, "the operator", []choice{ownAgain, ownBack, discard}},
		{"on hold", sample.Asking(all(), func(u *model.Upgrade) { u.Options.Hold = true }), false, "the operator: completion is on hold", []choice{kind.Self.Choices.Complete, ownBack}},
		{"soaking", sample.Asking(all(), func(u *model.Upgrade) { u.Options.Soak = time.Hour }), false, "the end of the soak of 1h: until then it can be rolled back to 1.0.0", []choice{spec.Wait, kind.Self.Choices.Complete, ownBack}},
		{"soaking, a member lags", sample.Asking(all(), func(u *model.Upgrade) { u.Options.Soak, u.Members[2].Step = time.Hour, model.StepExcluded }), false, "completion: n3 on 1.1.0; and the end of the soak, at 2026-11-21T11:00:00Z", nil},
		{"the soak is over", sample.Asking(all(), func(u *model.Upgrade) { u.Options.Soak, u.Soaked = time.Hour, time.Hour }), false, "the leader to complete it", []choice{spec.Wait}},
		{"completed", sample.Asking(all(), func(u *model.Upgrade) { u.Completed = true }), false, "", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.u.Since = "2026-11-21T10:00:00Z"
			p := ledger.Picture{Runs: sample.Runs(c.u), Members: sample.Members(), Cluster: model.Cluster{Version: "1.0.0"}}
			for i, row := range c.u.Members {
				c.u.Members[i].Since, c.u.Members[i].From = c.u.Since, "1.0.0"
				if rollout.Finished(row) {
					sample.OnNewImage(p.Members, row.ID, "x")
				}
			}
			if c.bad {
				p.Cluster.Failed = map[string]string{"d": "died three times"}
			}
			w := Waiting(p, p.Default())
			if c.what == "" {
				if w != nil {
					t.Errorf("waits for %+v", w)
				}
				return
			}
			if w == nil || !strings.Contains(w.What, c.what) || w.Since == "" || c.choices != nil && !slices.Equal(w.Options, c.choices) {
				t.Errorf("got %+v, want %q and %q", w, c.what, c.choices)
			}
		})
	}
}

// Without a leader, the operator is offered no command and no wait times out.
func TestWaiting_NoLeader(t *testing.T) {
	const why = "there is no leader: n2 does not answer, n3 does not answer"
	for _, u := range []*model.Upgrade{sample.Rollout(), sample.Turn(sample.Rollout(), "n2", model.StepLeaving), sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase = model.PhaseStaged })} {
		p := ledger.Picture{Runs: []*model.Upgrade{u}, Members: sample.Members(), NoLeader: why}
		w := Waiting(p, p.Default())
		if w.Why != why || w.Until != "" || slices.Contains(w.Options, ownPause) || slices.Contains(w.Options, ownBack) {
			t.Errorf("phase %s: %+v", u.Phase, w)
		}
		if _, state := working(p, p.Default(), ""); u.Phase == model.PhaseRolling && state != why {
			t.Errorf("working state %q", state)
		}
	}
}

// Since is derived from the wait's recorded duration, so time before a pause does not count.
func TestWaiting_StartDerivedFromRecordedDuration(t *testing.T) {
	u := sample.Rollout()
	u.Since = "2026-11-21T08:00:00Z"
	u.Wait = model.Wait{For: rollout.WaitKey(u, true), Passed: 5 * time.Minute, At: "2026-11-21T10:05:00Z"}
	if w := Waiting(ledger.Picture{Runs: []*model.Upgrade{u}, Members: sample.Members()}, u); w.Since != "2026-11-21T10:00:00Z" || w.Until != "2026-11-21T11:00:00Z" {
		t.Errorf("since %s until %s", w.Since, w.Until)
	}
}

// A wait that is not recorded yet began no earlier than the previous turn and the canary test.
func TestWaiting_UnrecordedWaitStartsAtLastStep(t *testing.T) {
	u := sample.Went(sample.Rollout(), "n2")
	u.Since, u.Member("n2").Settled = "2026-11-21T08:00:00Z", "2026-11-21T10:00:00.5Z"
	for _, want := range []string{"2026-11-21T10:00:00Z", "2026-11-21T10:05:00Z"} {
		if w := Waiting(ledger.Picture{Runs: []*model.Upgrade{u}, Members: sample.Members()}, u); w.Since != want {
			t.Errorf("%s since %s, want %s", w.What, w.Since, want)
		}
		sample.Proved(u).Proof.At = "2026-11-21T10:05:00Z"
	}
}

func TestWaiting_DeadlineAndNextStep(t *testing.T) {
	began := time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC).Format(time.RFC3339)
	orBack := func(u *model.Upgrade) { u.Options.OnFailure = model.OnFailureRollback }
	soaks := func(u *model.Upgrade) {
		sample.Done(u, "n1", "n2", "n3").Phase, u.Options.Soak = model.PhaseFinished, 30*time.Minute
	}
	for _, c := range []struct {
		u    *model.Upgrade
		at   string
		then string
	}{
		{sample.Rollout(), "2026-11-21T11:00:00Z", "the upgrade fails if it is still waiting; it can be started again"},
		{sample.Asking(sample.Rollout(), orBack), "2026-11-21T11:00:00Z", "every member is reverted if the upgrade is still waiting"},
		{sample.Asking(sample.Reverting("n2"), orBack), "2026-11-21T11:00:00Z", "the rollback fails if it is still waiting"},
		{sample.Turn(sample.Rollout(), "n2", model.StepProbation), "2026-11-21T10:00:10Z", "the member is done"},
		{sample.BackTurn(sample.Reverting(), "n2", model.StepProbation), "2026-11-21T10:00:10Z", "the member is reverted"},
		{sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Paused = &model.Pause{By: "admin", Since: began} }), "", ""},
		{sample.Asking(sample.Rollout(), soaks), "2026-11-21T10:30:00Z", "it completes, and cannot be rolled back any more"},
		{sample.Asking(sample.Asking(sample.Rollout(), soaks), func(u *model.Upgrade) { u.Soaked, u.SoakedAt = 20*time.Minute, "2026-11-21T15:00:00Z" }), // there was no leader for hours
			"2026-11-21T15:10:00Z", "it completes, and cannot be rolled back any more"},
	} {
		c.u.Since = began
		if row := rollout.TurnOf(c.u); row != nil {
			row.Since = began
		}
		members := sample.Members()
		if rollout.Soaking(c.u) {
			members = sample.Upgraded("n1", "n2", "n3")
		}
		w := Waiting(ledger.Picture{Runs: sample.Runs(c.u), Members: members}, c.u)
		if w.Until != c.at || w.Then != c.then {
			t.Errorf("phase %s, turn %+v: until %q, then %q; want %q, %q", c.u.Phase, c.u.Turn, w.Until, w.Then, c.at, c.then)
		}
		if want := strings.Contains(c.then, "still waiting"); w.Timeout != want {
			t.Errorf("%q: timeout is %t, want %t", c.then, w.Timeout, want)
		}
	}
}
