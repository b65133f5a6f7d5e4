package rollout

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// Each case has one fact that keeps a row of the tables from matching, or that must not do so.
func TestNext_Conditions(t *testing.T) {
	leaving := inTurn("n2", model.StepLeaving)
	checkCases(t, asIs, decision, cases[string]{
		"a follower's trial run outlasts the limit": {with(isChecking, unchecked("n2"), seenBy("n2"), isOverdue), string(Check)},
		"the leader has a trial run":                {with(isChecking, unchecked("n1")), string(Check)},
		"a new member has no trial run":             {with(isChecking, seenBy("n4")), ""},
		"a new member verifies nothing":             {with(areVerified("n1"), seenBy("n4")), ""},
		"no second swap on the new image":           {with(leaving, seenBy("n2"), runsNew("n2")), ""},
		"a sole voter swaps while it leads":         {with(inTurn("n1", model.StepLeaving), func(c *scene) { c.s.Voters = []string{"n1"} }), string(Swap)},
		"the leader keeps a host's turn":            {with(ofHosts, inTurn("n1", model.StepLeaving)), string(Swap)},
		"a service's turn outlasts the window":      {with(ofKV, inTurn("n2", model.StepWaiting), outsideWindow), ""},
		"no skip in a pause":                        {with(runsNew("n2"), isPaused), ""},
		"no skip of an idle host in a pause":        {with(ofHosts, isPaused, func(c *scene) { c.u.Members[1].Host = &model.HostWork{} }), ""},
		"a restart skips no host":                   {with(ofKV, asRestart), "turn.grant n1"},
		"a done host on its old tree waits again":   {with(ofKV, andWeb, areDone("n1", "n3"), atStep(model.StepDone, "n2")), "upgrade.correct n2 waiting"},
		"safe-to-stop excuses no silent host":       {with(ofKV, commands("safe-to-stop"), answering("n1", "n2")), string(Survey) + " n1"},
	})
}

func TestRevertsTo_OnlyUpgradedMember(t *testing.T) {
	checkCases(t, asIs, func(c *scene) string { return RevertsTo(c.u, c.s.Members["n2"]) }, cases[string]{
		"waiting":     {asIs, ""},
		"done":        {with(areDone("n2"), inTurn("n3", model.StepLeaving)), sample.OldImage},
		"in its turn": {with(runsNew("n2"), inTurn("n2", model.StepProbation)), ""},
		"excluded":    {with(runsNew("n2"), atStep(model.StepExcluded, "n2")), ""},
		"completed":   {with(isFinished, isCompleted), ""},
		"a service":   {with(ofKV, isFinished), ""},
	})
}

func TestRecovered_OnlyAfterBadRevert(t *testing.T) {
	failed, reverted := atStep(model.StepFailed, "n1"), atStep(model.StepReverted, "n1")
	left := with(reverted, func(c *scene) { c.u.Members[0].LeftUnhealthy = true })
	checkCases(t, ofKV, func(c *scene) bool { return Recovered(c.u, c.u.Members[0], c.s.Members["n1"].Instance("kv")) }, cases[bool]{
		"a failed upgrade":  {failed, false},
		"a failed rollback": {with(failed, func(c *scene) { c.u.Back = model.BackFailed }), true},
		"a good revert":     {reverted, false},
		"left unhealthy":    {left, true},
		"still unhealthy":   {with(left, unhealthy("n1")), false},
	})
}
