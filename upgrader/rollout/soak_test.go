package rollout

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// Each leader continues from the recorded soak time, on its own clock (S7).
func TestSoak_TimerSurvivesLeaderChange(t *testing.T) {
	const soak, term = 30 * time.Minute, 7 * time.Minute
	up := sample.Asking(sample.Done(sample.Rollout(), "n1", "n2", "n3"), func(u *model.Upgrade) { u.Phase, u.Options.Soak = model.PhaseFinished, soak })
	s := upgraded("n1", "n1", "n2", "n3").leading().floor("1.1.0")
	var c Clock
	for lasted, recorded := time.Duration(0), 0; lasted < 2*soak; lasted += time.Second {
		if lasted%term == 0 {
			c = Clock{} // a new leader
		}
		s.Soaked = Soaked(&c, up, s.Estate, time.Unix(0, 0).Add(lasted))
		switch a := Next(up, s); a.Op {
		case fsm.OpUpgradeSoak:
			up.Soaked = a.Body.(fsm.UpgradeSoak).Passed
			recorded++
		case fsm.OpUpgradeComplete:
			if lasted < soak || lasted > soak+soak/20*(soak/term+1) || recorded > 20 {
				t.Errorf("completed after %s, recorded %d times", lasted, recorded)
			}
			return
		case "":
		default:
			t.Fatalf("unexpected command %s", a.Op)
		}
	}
	t.Errorf("never completed, %s of %s are on record", up.Soaked, soak)
}

func TestNext_RechecksUnhealthyInstance(t *testing.T) {
	held := with(ruled(model.RollbackUntilLast), areDone("n1", "n2"))
	checkCases(t, with(ofKV, isHeld, unhealthy("n3")), decision, cases[string]{
		"an upgraded host":            {isFinished, string(Recheck)},
		"paused":                      {with(isFinished, isPaused), ""},
		"completed":                   {with(isFinished, isCompleted), ""},
		"an excluded host":            {with(isFinished, atStep(model.StepExcluded, "n3")), ""},
		"a waiting host":              {held, string(Recheck)},
		"a waiting host, accepted":    {with(held, ignoring(model.IgnoreUnhealthy)), ""},
		"before any host has changed": {ruled(model.RollbackNever), ""},
		"an excluded host in a hold":  {with(ruled(model.RollbackUntilLast), areDone("n1"), atStep(model.StepExcluded, "n3")), ""},
	})
}

func soaksFor(d time.Duration) edit { return func(c *scene) { c.u.Options.Soak = d } }

func TestSick_SaysWhen(t *testing.T) {
	reason := func(c *scene) string {
		return Sick(c.u, c.u.Members[0], "n1", "refused", model.Fault{}).Body.(fsm.UpgradeSick).Reason
	}
	checkCases(t, with(ofKV, isFinished), reason, cases[string]{
		"soak": {soaksFor(time.Hour), "kv became unhealthy during the soak: refused"},
		"hold": {isHeld, "kv became unhealthy after its turn: refused"},
	})
}

func TestNext_RecordsSoak(t *testing.T) {
	soaked := func(recorded, now time.Duration) edit {
		return func(c *scene) { c.u.Soaked, c.s.Soaked = recorded, now }
	}
	checkCases(t, with(isFinished, soaksFor(100)), decision, cases[string]{
		"4 %":             {soaked(10, 14), ""},
		"5 %":             {soaked(10, 15), "upgrade.soak"},
		"the last 1 %":    {soaked(99, 100), "upgrade.soak"},
		"completed early": {with(soaked(10, 50), isCompleted), ""},
	})
}
