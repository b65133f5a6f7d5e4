package rollout

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// n1 leads, so the turns go to n2, n3 and n1.
func TestImminentTurn_IsPredicted(t *testing.T) {
	probation := func(u *model.Upgrade, d time.Duration) *model.Upgrade { u.Options.Probation = d; return u }
	in := func(u *model.Upgrade, p model.Phase) *model.Upgrade { u.Phase = p; return u }
	second := sample.Turn(sample.Rollout(), "n2", model.StepProbation)
	paused := probation(sample.Rollout(), 0)
	paused.Paused = &model.Pause{By: "admin"}
	stopped, called := probation(sample.Rollout(), 0), probation(sample.Rollout(), 0)
	stopped.Stop, called.Rollback = true, "asked"
	for name, c := range map[string]struct {
		u            *model.Upgrade
		nearLeadTime map[string]bool
	}{
		"without probation, in the check": {in(probation(sample.Rollout(), 0), model.PhaseChecking), map[string]bool{"n1": true, "n2": true, "n3": true}},
		"with probation":                  {probation(sample.Rollout(), time.Minute), map[string]bool{"n2": true}},
		"while the second has its turn":   {probation(second, time.Minute), map[string]bool{"n3": true}},
		"the leader alone is left":        {sample.Done(sample.Rollout(), "n2", "n3"), map[string]bool{"n1": true}},
		"in a rollback":                   {sample.Reverting("n2"), map[string]bool{"n2": true}},
		"in its turn":                     {probation(sample.Turn(sample.Rollout(), "n2", model.StepClaimed), time.Minute), map[string]bool{"n3": true}},
		"paused":                          {paused, nil},
		"to be unstaged":                  {stopped, nil},
		"to be rolled back":               {called, nil},
		"only staged":                     {in(probation(sample.Rollout(), 0), model.PhaseStaged), nil},
		"finished":                        {in(sample.Done(sample.Rollout(), "n1", "n2", "n3"), model.PhaseFinished), nil},
	} {
		for _, id := range []string{"n1", "n2", "n3"} {
			s := observedBy(id)
			s.Leading = id == "n1"
			if got := Near(c.u, s); got != c.nearLeadTime[id] {
				t.Errorf("%s: %s is near: %t", name, id, got)
			}
		}
	}
}

func TestNear_OnlyIfMemberRestartsSoon(t *testing.T) {
	checkCases(t, seenBy("n1"), func(c *scene) bool { return Near(c.u, c.s) }, cases[bool]{
		"the first member":        {asIs, true},
		"a whole probation ahead": {seenBy("n3"), false},
		"an upgrade of a service": {ofKV, false},
	})
}
