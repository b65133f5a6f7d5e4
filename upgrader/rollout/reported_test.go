package rollout

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// reportingVersion changes a member's reported version, but not its image.
func (s Observed) reportingVersion(id, version string) Observed {
	m := s.Members[id]
	m.Version = version
	s.Members[id] = m
	return s
}

// The version that members report takes precedence over the package's label.
func TestNext_MislabelledVersion(t *testing.T) {
	finished := func() *model.Upgrade {
		u := sample.Done(sample.Rollout(), "n1", "n2", "n3")
		u.Phase = model.PhaseFinished
		return u
	}
	all := func(version string) Observed {
		s := upgraded("n1", "n1", "n2", "n3").leading().floor("1.1.0")
		for _, id := range s.Voters {
			s = s.reportingVersion(id, version)
		}
		return s
	}
	ahead := all("1.1.0")
	ahead.Gate = "1.2.0"
	verifying := finished()
	verifying.Phase = model.PhaseVerifying
	for _, id := range []string{"n1", "n2", "n3"} {
		verifying.Member(id).Verified = true
	}
	for _, c := range []struct {
		name string
		u    *model.Upgrade
		s    Observed
		op   fsm.Op
		do   Effect
		to   string
	}{
		{"all run the target", finished(), all("1.1.0"), fsm.OpUpgradeComplete, "", ""},
		{"all run the image under another version", finished(), all("1.0.1"), "", "", ""},
		{"a completion would lower the cluster version", finished(), ahead, "", "", ""},
		{"verified on the target", verifying, all("1.1.0"), fsm.OpUpgradeMove, "", "finished"},
		{"verified on another version", verifying, all("1.0.1"), "", "", ""},
		{"a mislabelled member is not skipped", sample.Proved(sample.Rollout()), upgraded("n1", "n2").reportingVersion("n2", "1.0.1").leading(), "", Survey, "n2"},
		{"a mislabelled member fails at its turn", sample.Turn(sample.Rollout(), "n2", model.StepWaiting), upgraded("n2", "n2").reportingVersion("n2", "1.0.1").armed(), fsm.OpTurnStep, "", "n2 failed"},
		{"a mislabelled member fails after its swap", sample.Turn(sample.Rollout(), "n2", model.StepLeaving), upgraded("n2", "n2").reportingVersion("n2", "1.0.1"), fsm.OpTurnStep, "", "n2 failed"},
		{"a mislabelled member gets no probation", sample.Turn(sample.Rollout(), "n2", model.StepLeaving), upgraded("n1", "n2").reportingVersion("n2", "1.0.1").leading(), "", "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := Next(c.u, c.s)
			if a.Op != c.op || a.Do != c.do || target(a) != c.to {
				t.Errorf("got op %q, effect %q, %q; want op %q, effect %q, %q", a.Op, a.Do, target(a), c.op, c.do, c.to)
			}
			if step, is := a.Body.(fsm.TurnStep); is && !strings.Contains(step.Reason, "which is version 1.0.1, not 1.1.0") {
				t.Errorf("the reason is %q", step.Reason)
			}
		})
	}
}

func TestNext_FailureListedOnce(t *testing.T) {
	u := sample.Proved(sample.Reverting("n2"), "n2: cannot be rolled back to 1.0.0")
	u.Member("n2").Step, u.Member("n2").Reason = model.StepFailed, "cannot be rolled back to 1.0.0"
	end, _ := Next(u, upgraded("n1", "n2").leading()).Body.(fsm.UpgradeReverted)
	if end.Final != "the rollback to 1.0.0 failed: n2: cannot be rolled back to 1.0.0" {
		t.Errorf("Final = %q", end.Final)
	}
}

func TestNext_TimeoutNamesObstacle(t *testing.T) {
	u := sample.Turn(sample.Rollout(), "n2", model.StepWaiting)
	u.Wait = model.Wait{For: WaitKey(u, true), Why: "n2 has no room on its disk"}
	step, _ := Next(u, observedWithVersions("n1").leading().after(time.Hour)).Body.(fsm.TurnStep)
	if step.To != model.StepFailed || step.Reason != "did not take its turn within 1h: n2 has no room on its disk" {
		t.Errorf("got %+v, want a failed step with the obstacle", step)
	}
}
