package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
)

func baking(v Situation) bool { return spec.Baking(v.U) && !v.U.Stop && v.idleHost() == nil }

func bakePartDue(v Situation) bool {
	if !baking(v) || v.U.Bake == nil {
		return baking(v)
	}
	whole, recorded := spec.BakeTime(v.U.Options), v.U.Bake.Passed
	return recorded < whole && (v.Baked >= whole || v.Baked-recorded >= spec.BakeStep(v.U.Options))
}

func recordBake(v Situation) Action {
	whole := spec.BakeTime(v.U.Options)
	c := fsm.RunBake{ID: v.U.ID, Run: v.U.Runs, Bake: model.Bake{Passed: min(v.Baked, whole)}}
	if v.U.Bake == nil {
		c.Note = "the first hosts are done, and bake for " + timetext.Span(whole)
	} else {
		c.Bake.Crashes = v.U.Bake.Crashes
	}
	return Action{Op: fsm.OpRunBake, Body: c}
}

// Baked is like Soaked for the bake of a run's first hosts. It counts only the time in which they are healthy.
func Baked(c *Clock, up *model.Upgrade, now time.Time) time.Duration {
	if !spec.Baking(up) {
		*c = Clock{}
		return 0
	}
	bake := cmp.Or(up.Bake, &model.Bake{})
	key := fmt.Sprint(up.RunID(), bake.Crashes, bake.Earlier, spec.BakeTime(up.Options))
	return c.count(model.Wait{For: key, Passed: bake.Passed}, now, bake.Wait != nil)
}

// awaitedFirstHost says why a host that follows must wait for a turn of another run, or returns "". That turn has taken a
// first host out, or may explain its unhealthy service. Only its end shows whether the first host is ill.
func awaitedFirstHost(u *model.Upgrade, e lease.Estate, follower string) string {
	if slices.Contains(u.Options.First, follower) {
		return ""
	}
	for _, id := range slices.Concat(u.Options.First, kind.Of(u).EarlierFirst(u.Archive)) {
		for _, l := range e.Leases() {
			if l.Run == nil || l.Run.ID == u.ID {
				continue
			}
			excused := func(in model.Instance) bool { return !in.Healthy && lease.Counterpart(e.Members[l.Host], in) != nil }
			if l.Host == id || slices.ContainsFunc(e.Members[id].Services, excused) {
				return "the first host " + e.Members[id].Name + " cannot be judged while " + e.Describe(l)
			}
		}
	}
	return ""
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
