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
