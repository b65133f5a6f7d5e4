package rollout

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// With the option max-unavailable, the observers upgrade theseusd in waves. The canary and the voters have ordinary turns,
// and a wave passes the same checks as one of those.

// observerWave returns the IDs of the observers that may restart together now, or nil if the next member goes alone.
func (v Situation) observerWave() (ids []string) {
	rolls := v.U.Phase == model.PhaseRolling || v.U.Phase == model.PhaseReverting
	if !rolls || !otherMayGo(v) {
		return nil
	}
	size := min(v.waveSize(), v.limit()-len(v.unavailable())) // an excluded member may be down
	for _, p := range v.U.Members {
		observes := v.Members[p.ID].Observer && !slices.Contains(v.Voters, p.ID)
		if observes && v.YetToGo(p) && len(ids) < size {
			ids = append(ids, p.ID)
		}
	}
	if len(ids) < 2 {
		return nil
	}
	return ids
}

// leadsObserverWave reports whether this member has to start and end the probations of a wave. A service's hosts do that themselves.
func (v Situation) leadsObserverWave() bool {
	return v.Leading && v.kind().RestartsMember && v.turn != nil && v.turn.Wave > 0
}

// stepOfWave applies the rows of a turn to each turn of the wave, as if it were alone. Commands come first, and a failed
// health check makes way for the next, so that one member cannot keep the others on probation.
func (v Situation) stepOfWave() (_ Action, found bool) {
	var effects []Action
	for _, turn := range v.U.Turns() {
		alone, seen := *v.U, v.Observed
		alone.Turn, alone.MoreTurns = &turn, nil
		seen.Waited -= turn.ProbationAt
		a, found := Look(&alone, seen).stepOfTurn()
		if a.Op != "" {
			return a, true
		}
		if found {
			effects = append(effects, a)
		}
	}
	if len(effects) == 0 {
		return Action{}, false
	}
	return effects[v.Tries%len(effects)], true
}

// RecordedWait returns the run's wait with all the time that earlier leaders have recorded. The start of a probation in a wave
// is such a record too. Without it, a new leader would wait through the wave's elapsed time again before it ends that probation.
func RecordedWait(u *model.Upgrade) model.Wait {
	w := u.Wait
	for _, turn := range u.Turns() {
		if turn.ProbationAt == 0 {
			continue
		}
		if key := WaitKey(u, true); w.For != key {
			w = model.Wait{For: key}
		}
		w.Passed = max(w.Passed, turn.ProbationAt)
	}
	return w
}
