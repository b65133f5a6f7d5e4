package rollout

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestClock_SurvivesLeaderChange(t *testing.T) {
	begin := time.Now()
	var first, second Clock
	if got := first.Passed(model.Wait{}, "turn", begin); got != 0 {
		t.Errorf("a wait begins at %s", got)
	}
	passed := first.Passed(model.Wait{}, "turn", begin.Add(10*time.Minute))
	if !first.Due(passed, time.Hour) {
		t.Error("ten minutes of an hour are not due for recording")
	}
	recorded := model.Wait{For: "turn", Passed: passed}
	second.Passed(recorded, "turn", begin.Add(20*time.Minute)) // the next leader starts its clock
	if got := second.Passed(recorded, "turn", begin.Add(25*time.Minute)); got != 15*time.Minute {
		t.Errorf("after ten recorded minutes and five more, got %s", got)
	}
	if second.Due(15*time.Minute, 2*time.Hour) {
		t.Error("five minutes of two hours are due for recording, but are less than 5 percent")
	}
}

func TestClock_RestartsForNewKey(t *testing.T) {
	begin := time.Now()
	var c Clock
	c.Passed(model.Wait{}, "turn of n1", begin)
	if got := c.Passed(model.Wait{For: "turn of n1", Passed: time.Hour}, "turn of n2", begin.Add(time.Minute)); got != 0 {
		t.Errorf("another wait begins at %s", got)
	}
}

func TestWaitKey_OnePerTurn(t *testing.T) {
	key := func(step model.Step) string { return WaitKey(sample.Turn(sample.Rollout(), "n2", step), true) }
	if key(model.StepWaiting) != key(model.StepLeaving) || key(model.StepClaimed) != key(model.StepDraining) {
		t.Error("the key changes within a turn")
	}
	if key(model.StepLeaving) == key(model.StepProbation) {
		t.Error("probation has no clock of its own")
	}
	again := sample.Turn(sample.Rollout(), "n2", model.StepLeaving)
	again.Member("n2").Attempt = 2
	if WaitKey(again, true) == key(model.StepLeaving) {
		t.Error("the next attempt has no clock of its own")
	}
}

func TestWaitKey_ClosedWindow(t *testing.T) {
	if WaitKey(sample.Rollout(), true) == WaitKey(sample.Rollout(), false) {
		t.Error("the clock of the rollout runs on while its window is closed")
	}
	if u := sample.Turn(sample.Rollout(), "n2", model.StepLeaving); WaitKey(u, true) != WaitKey(u, false) {
		t.Error("a turn's key changes when the window closes")
	}
}

func TestLimit_ByPhase(t *testing.T) {
	kv := with(ofKV, func(c *scene) { c.u.Archive.Services[0].Timeout = time.Minute })
	limit := func(c *scene) float64 {
		c.u.Options = model.Options{Deadline: time.Hour, Await: 30 * time.Minute, Probation: 5 * time.Minute}
		return Limit(c.u).Minutes()
	}
	checkCases(t, asIs, limit, cases[float64]{
		"checks of hosts":     {with(ofHosts, isChecking), 2 + 30 + 60},
		"checks of a service": {with(kv, isChecking), 2 + 30 + 3},
		"verification":        {with(kv, areVerified()), 2 + 1},
		"between turns":       {kv, 60},
		"a service's turn":    {with(kv, inTurn("n1", model.StepLeaving)), 60 + 2*5},
	})
}

// The keys are stored. A leader of another release must compute the same ones, or it restarts the clock.
func TestWaitKey_Stable(t *testing.T) {
	checkCases(t, asIs, func(c *scene) string { return WaitKey(c.u, c.s.Open) }, cases[string]{
		"rolling":          {areDone("n2"), "rolling, 1 settled"},
		"proven":           {with(areDone("n2"), isProved), "rolling, 1 settled, proven"},
		"reverting":        {with(isFinished, inPhase(model.PhaseReverting), atStep(model.StepReverting, "n1")), "reverting, 2 settled"},
		"probation":        {inTurn("n2", model.StepProbation), "probation of n2, attempt 1, process n2-boot1"},
		"a pass":           {with(ofKV, areDone("n1")), "rolling, pass of kv, 1 settled"},
		"paused":           {with(ofKV, isPaused), "rolling, paused"},
		"a service's turn": {with(ofKV, inTurn("n2", model.StepDraining)), "turn of kv/n2, attempt 1, draining"},
		"a job":            {with(isChecking, hasJob(model.JobRunning, nil)), "checking, run 1, job j"},
	})
}

func TestUnderWay_UntilLastTurn(t *testing.T) {
	checkCases(t, asIs, func(c *scene) bool { return UnderWay(c.u) }, cases[bool]{
		"rolling":     {asIs, true},
		"finished":    {isFinished, false},
		"a late turn": {with(isFinished, inTurn("n2", model.StepLeaving)), true},
	})
}
