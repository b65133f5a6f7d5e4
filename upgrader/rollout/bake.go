package rollout

import (
	"cmp"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func baking(v Situation) bool { return dispatch.Baking(v.U) && !v.U.Stop && v.idleHost() == nil }

func bakePartDue(v Situation) bool {
	if !baking(v) || v.U.Bake == nil {
		return baking(v)
	}
	whole, recorded := dispatch.BakeTime(v.U.Options), v.U.Bake.Passed
	return recorded < whole && (v.Baked >= whole || v.Baked-recorded >= dispatch.BakeStep(v.U.Options))
}

func recordBake(v Situation) Action {
	whole := dispatch.BakeTime(v.U.Options)
	c := fsm.RunBake{ID: v.U.ID, Run: v.U.Runs, Bake: model.Bake{Passed: min(v.Baked, whole)}}
	if v.U.Bake == nil {
		c.Note = "the first hosts are done, and bake for " + Span(whole)
	} else {
		c.Bake.Crashes = v.U.Bake.Crashes
	}
	return Action{Op: fsm.OpRunBake, Body: c}
}

// Baked is like Soaked for the bake of a run's first hosts. It counts only the time in which they are healthy.
func Baked(c *Clock, up *model.Upgrade, now time.Time) time.Duration {
	if !dispatch.Baking(up) {
		*c = Clock{}
		return 0
	}
	bake := cmp.Or(up.Bake, &model.Bake{})
	key := fmt.Sprint(up.RunID(), bake.Crashes, bake.Earlier, dispatch.BakeTime(up.Options))
	if c.stands {
		c.since = now
	}
	c.base = c.Passed(model.Wait{For: key, Passed: bake.Passed}, key, now)
	c.since = now
	c.stands = bake.Wait != nil
	return c.base
}

// sickFirstHost describes a first host that reports an unhealthy service after the bake, or returns "".
func (v Situation) sickFirstHost() string {
	if v.U.Bake == nil || !v.U.Bake.Over {
		return ""
	}
	for _, id := range v.U.Options.First {
		for _, in := range v.Members[id].Services {
			if !in.Healthy && !v.Estate.Disturbed(id) {
				return describeInstance(v.Members[id], in) + " (it is a first host)"
			}
		}
	}
	return ""
}
