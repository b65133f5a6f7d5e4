package turn

import (
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// clockOf returns the clock with which a run watches a host. There is none if the host is not watched, or the watch has found a fault.
func clockOf(up *model.Upgrade, id string) (c patch.Clock, valid bool) {
	if !patch.Updates(up) || !slices.Contains(up.Options.First, id) {
		return c, false
	}
	first := spec.FirstHosts(up)
	watched := slices.ContainsFunc(first, func(row model.Progress) bool { return row.ID == id })
	failed := slices.ContainsFunc(first, func(row model.Progress) bool { return row.Step == model.StepFailed })
	c = patch.Clock{Bake: spec.BakeTime(up.Options), Ended: up.Stop || up.Status() != "working"}
	if !watched || failed || c.Ended && slices.ContainsFunc(up.Bake.Waits(), isFault) {
		return c, false
	}
	if up.Bake == nil {
		return c, true
	}
	c.Passed = up.Bake.Passed - up.Bake.Earlier
	c.Crashes = len(up.Bake.Crashes)
	if up.Bake.Over {
		c.Passed = max(c.Passed, patch.LeastBake)
		c.Ended = true
	} else if up.Bake.Passed < c.Bake {
		c.Lag = spec.BakeStep(up.Options)
	}
	return c, true
}

// isFault reports whether a bake stands for a cause that may lie in its updates.
func isFault(w model.BakeWait) bool {
	return slices.Contains([]model.BakeCause{model.BakeFault, model.BakeLosses, model.BakeNetwork, model.BakeAlertRepeated}, w.Cause)
}

// clocks returns the present clocks of a host, including those in its record whose runs have ended.
func (f ProofFacts) clocks(id string, h patch.Proof) (patch.Clocks, error) {
	clocks := patch.Clocks{}
	missing := maps.Clone(h.Clocks)
	for _, up := range f.Runs {
		delete(missing, up.RunID())
		if c, valid := clockOf(up, id); valid {
			clocks[up.RunID()] = c
		}
	}
	if len(missing) == 0 {
		return clocks, nil
	}
	history, err := f.View.History()
	for _, up := range history {
		_, wanted := missing[up.RunID()]
		if c, valid := clockOf(&up, id); wanted && valid && c.Ended {
			clocks[up.RunID()] = c
		}
	}
	return clocks, err
}

// runsKey changes when a run gives a host a reason to write its record: at each tenth of a bake, and when it gains or loses downloads.
func runsKey(p ledger.Picture, id string) (key string, bakes bool) {
	for _, up := range p.Runs {
		if c, valid := clockOf(up, id); valid && !c.Ended {
			c.Passed = c.Passed.Truncate(c.Bake / 10)
			key += fmt.Sprint(up.RunID(), c)
			bakes = bakes || spec.Baking(up)
		} else if FollowsProofs(up, id) && up.Phase == model.PhaseRolling && up.Member(id) != nil {
			key += up.RunID()
		}
	}
	return key, bakes
}
