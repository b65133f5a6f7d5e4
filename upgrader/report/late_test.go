package report

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// A member that was excluded while it was running must be told to restart, not to start.
func TestCatchUpAdvice_ExcludedMember(t *testing.T) {
	u := sample.At(sample.Done(sample.Rollout(), "n1", "n2"), model.StepExcluded, "n3")
	u.Phase, u.Options.Hold = model.PhaseFinished, true
	members := sample.Members()
	sample.OnNewImage(members, "n1", "x")
	sample.OnNewImage(members, "n2", "x")
	for boot, want := range map[string]string{"n3-boot1": "start or restart n3: ", "n3-boot0": "start the members that are down: "} {
		u.Member("n3").Boot = boot
		w := Waiting(ledger.Picture{Runs: []*model.Upgrade{u}, Members: members}, u)
		if w == nil || !strings.HasPrefix(w.Choices[0], want) {
			t.Errorf("left out as %s: %+v, want %q", boot, w, want)
		}
		if text := FollowText(u, members["n3"]); strings.Contains(text, "restart") != (boot == "n3-boot1") {
			t.Errorf("left out as %s: %q", boot, text)
		}
	}
}

// A member that has used all its attempts gets no more, however often it is started.
func TestCatchUpAdvice_AttemptsUsedUp(t *testing.T) {
	u := sample.At(sample.Done(sample.Rollout(), "n1", "n2"), model.StepFailed, "n3")
	for attempt, follows := range map[int]bool{rollout.Attempts - 1: true, rollout.Attempts: false} {
		u.Member("n3").Attempt = attempt
		if text := FollowText(u, sample.Members()["n3"]); strings.Contains(text, "start it and it is upgraded") != follows {
			t.Errorf("after %d attempts: %q", attempt, text)
		}
	}
}

func TestWaiting_PendingRevert(t *testing.T) {
	u := sample.At(sample.Rollout(), model.StepReverting, "n2")
	u.Phase = model.PhaseFailed
	if w := Waiting(ledger.Picture{Runs: []*model.Upgrade{u}, Members: sample.Members()}, u); w.What != "n2 to be reverted, when every other member is up" {
		t.Errorf("Waiting = %+v", w)
	}
}
