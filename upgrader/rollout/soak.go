package rollout

import (
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
)

// Soaking reports whether an upgrade has finished and its soak is not over.
func Soaking(up *model.Upgrade) bool {
	return up.Phase == model.PhaseFinished && !up.Completed && up.Soaked < up.Options.Soak && up.NoReturn == nil
}

// soaks reports whether the soak's clock is running, at the end or before a point of no return.
func soaks(up *model.Upgrade) bool { return Soaking(up) || SoaksAtPoint(up) }

// soakPart returns the elapsed soak time to record now, or 0. The time is recorded after each 5% of
// the soak.
func (v Situation) soakPart() time.Duration {
	whole, before := v.U.Options.Soak, v.U.Soaked
	part := min(v.Soaked, whole)
	if !soaks(v.whole) || part <= before || part < whole && part-before < whole/20 {
		return 0
	}
	return part
}

func soakDue(v Situation) bool { return v.soakPart() > 0 }

func recordSoak(v Situation) Action {
	return Action{Op: fsm.OpUpgradeSoak, Body: fsm.UpgradeSoak{ID: v.U.ID, Run: v.U.Runs, Passed: v.soakPart()}}
}

// Soaked returns the elapsed soak time, summed over all leaders. c is this leader's clock, which stands while other work has
// stopped an instance.
func Soaked(c *Clock, up *model.Upgrade, e lease.Estate, now time.Time) time.Duration {
	if !soaks(up) {
		*c = Clock{}
		return 0
	}
	// Whenever Stood grows, the clock goes back to the recorded time.
	key := fmt.Sprintf("soak of %s, run %d, after %s", up.ID, up.Runs, up.Stood)
	return c.count(model.Wait{For: key, Passed: up.Soaked}, now, e.SoakStands(up) != "")
}

// SoakHeld says why other work keeps the soak of an upgrade from ending, or returns "".
func SoakHeld(up *model.Upgrade, e lease.Estate) string {
	if soaks(up) {
		if why := e.SoakStands(up); why != "" {
			return "the soak's clock stands while " + why
		}
		return ""
	}
	hasSoaked := up.Phase == model.PhaseFinished && !up.Completed && up.Options.Soak > 0 && up.NoReturn == nil
	if !hasSoaked {
		return ""
	}
	if why := e.BarsRollback(up); why != "" {
		return "the soak goes on, because no rollback could begin while " + why
	}
	return ""
}
