package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
)

// A service whose max-unavailable is above 1 is upgraded in waves. The leader grants all turns of a
// wave in one command, and the next wave when all of them have ended. A host counts against the
// limit while it has a turn, while its instance is unhealthy, and while its member does not answer.

// limit returns how many instances of the current pass may be down at once.
func (v Situation) limit() int { return service.MaxUnavailable(v.U, v.U.Pass) }

// inWaves reports whether the hosts of the current pass go in waves.
func (v Situation) inWaves() bool { return v.limit() > 1 }

func waveMayGo(v Situation) bool { return otherWaits(v) && v.inWaves() && len(v.nextWave()) > 0 }

// nextWave returns the IDs of the hosts that may take their turns now, based on the last survey.
func (v Situation) nextWave() (ids []string) {
	if v.kind().RestartsMember {
		return v.observerWave()
	}
	if v.unhealthyUpgraded() != "" {
		return nil
	}
	rule, size := v.rule(), v.waveSize()
	hosts := slices.DeleteFunc(v.hostsToGo(), func(p *model.Progress) bool { return rule.Hold(p.ID, false).Why != "" })
	spare := v.limit() - len(v.unavailable())
	for _, p := range hosts {
		switch {
		case len(ids) == size:
			return ids
		case v.turnMayRepair(p.ID): // the host is already counted as unavailable, so its turn needs no spare capacity
			ids = append(ids, p.ID)
		case v.Answered[p.ID] && spare > 0:
			ids, spare = append(ids, p.ID), spare-1
		}
	}
	if len(ids) == 0 && len(hosts) > 0 && v.objection(hosts[0].ID) == "" { // only excluded hosts are down, and the run accepts that
		return []string{hosts[0].ID}
	}
	return ids
}

// waveSize returns the maximum size of the next wave. The first host of a run goes alone, to test the new
// version, and so does the host that passes the point of no return. A wave also ends at the host count at
// which hold-after pauses the run.
func (v Situation) waveSize() int {
	size := v.limit()
	if v.U.Phase != model.PhaseRolling {
		return size
	}
	upgraded := v.upgraded()
	if upgraded == 0 {
		return 1
	}
	if after := v.U.Options.HoldAfter; after > upgraded && v.U.Held != v.U.Runs {
		size = min(size, after-upgraded)
	}
	if waiting, _ := waitingInPass(v.whole); v.U.NoReturn == nil && service.RollbackRule(v.U, v.U.Pass) != model.RollbackAlways {
		size = min(size, max(1, waiting-1))
	}
	return size
}

// unavailable returns the IDs of the hosts that count against the limit.
func (v Situation) unavailable() (ids []string) {
	holders := map[string]bool{}
	for _, t := range v.U.Turns() {
		holders[t.Member] = true
	}
	for i := range v.U.Members {
		if id := v.U.Members[i].ID; holders[id] || !v.Answered[id] {
			ids = append(ids, id)
		}
	}
	return ids
}

// unhealthyUpgraded describes an upgraded instance that has become unhealthy, or returns "". Such an
// instance blocks every further wave, because the new version may be the cause.
func (v Situation) unhealthyUpgraded() string {
	if v.U.Phase != model.PhaseRolling {
		return ""
	}
	for _, p := range v.U.Members {
		if healthy, up := v.Answered[p.ID]; Finished(p) && up && !healthy {
			return v.describeUnhealthy(p.ID)
		}
	}
	return ""
}

// obstacle returns why no host may get a turn now, or "".
func (v Situation) obstacle() string {
	switch {
	case v.kind().TakesHost:
		next := v.waiting().ID
		return cmp.Or(v.leaseObjection(next), HostObjection(v.Observed, v.U.Options, next))
	case !v.inWaves():
		next := v.waiting().ID
		return cmp.Or(v.leaseObjection(next), v.objection(next))
	case len(v.nextWave()) > 0:
		return ""
	case v.unhealthyUpgraded() != "":
		return v.unhealthyUpgraded()
	}
	return cmp.Or(v.leaseObjection(v.waiting().ID), v.describeUnavailable())
}

// waveObjection is like Objection, for a host that takes its turn in a wave.
func (v Situation) waveObjection() string {
	failed := func(p model.Progress) bool { return p.Step == model.StepFailed || p.Step == model.StepReverted }
	switch {
	case v.U.Phase == model.PhaseRolling && (v.any(failed) || len(v.U.Lost) > 0):
		return "another host of its wave has failed"
	case v.turnMayRepair(v.Me):
		return ""
	case !v.Answered[v.Me]:
		return v.describeUnhealthy(v.Me)
	case len(v.unavailable()) <= v.limit(), len(v.U.MoreTurns) == 0 && v.objection(v.Me) == "":
		return ""
	}
	return v.describeUnavailable()
}

// namesListed is how many hosts a message names before it counts the rest.
const namesListed = 10

// describeUnavailable describes the hosts that are unavailable without a turn.
func (v Situation) describeUnavailable() string {
	all := v.unavailable()
	ids := lists.Without(all, func(id string) bool { return v.U.TurnOf(id) != nil })
	var why []string
	if len(all) >= v.limit() { // mention the limit only if it is the cause; below it, the cause is that all remaining hosts are unavailable
		why = append(why, fmt.Sprintf("%d of %d hosts are unavailable, and max-unavailable is %d", len(all), len(v.U.Members), v.limit()))
	}
	for _, id := range ids[:min(len(ids), 3)] {
		why = append(why, v.describeUnhealthy(id))
	}
	return strings.Join(why, "; ")
}

// Names lists members by name, and counts those beyond the first ten.
func Names(ids []string, members map[string]model.Member) string {
	var names []string
	for _, id := range ids {
		names = append(names, Situation{Observed: Observed{Members: members}}.name(id))
	}
	return natural.List(names, namesListed)
}

func grantWave(v Situation) Action {
	c := fsm.TurnWave{ID: v.U.ID, Run: v.U.Runs, Wave: v.U.Waves + 1, Pass: v.U.Pass, Members: v.nextWave(), Back: slices.Contains(revertPhases(), v.U.Phase)}
	if c.Note = fmt.Sprintf("wave %d: %s", c.Wave, Names(c.Members, v.Members)); c.Back {
		c.Note += " to be reverted"
	}
	return Action{Op: fsm.OpTurnWave, Body: c}
}
