package rollout

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestNext_CountsAttemptsOfThisRun(t *testing.T) {
	missedSwap := with(inTurn("n2", model.StepLeaving), seenBy("n2"), func(c *scene) { c.s.Boot = "later" })
	checkCases(t, answering("n2", "n3"), decision, cases[string]{
		"a missed swap":             {with(missedSwap, attempted("n2", Attempts-1)), "turn.step n2 waiting"},
		"the last missed swap":      {with(missedSwap, attempted("n2", Attempts)), "turn.step n2 failed"},
		"the last attempt may swap": {with(inTurn("n2", model.StepLeaving), seenBy("n2"), attempted("n2", Attempts)), string(Swap)},
		"a lost image":              {with(atStep(model.StepDone, "n2"), attempted("n2", 1)), "upgrade.correct n2 waiting"},
		"a revert after a failure":  {with(inPhase(model.PhaseFailed), atStep(model.StepFailed, "n2"), runsNew("n2"), attempted("n2", Attempts)), "turn.back n2"},
	})
}

func TestNext_GrantsNextAttempt(t *testing.T) {
	attempt := func(c *scene) int { return Next(c.u, c.s).Body.(fsm.TurnRef).Attempt - c.u.Member("n2").Attempt }
	checkCases(t, answering("n2", "n3"), attempt, cases[int]{
		"upgrade":  {asIs, 1},
		"rollback": {with(inPhase(model.PhaseReverting), atStep(model.StepReverting, "n2"), runsNew("n2")), 1},
	})
}

func TestGivenBack_FailsInLastAttempt(t *testing.T) {
	checkCases(t, inTurn("n2", model.StepDraining), func(c *scene) model.Step { return GivenBack(c.u, "n2") }, cases[model.Step]{
		"one is left":  {attempted("n2", Attempts-1), model.StepWaiting},
		"none is left": {attempted("n2", Attempts), model.StepFailed},
	})
}
