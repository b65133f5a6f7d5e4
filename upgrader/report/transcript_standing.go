package report

import (
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// fillState copies the current phase and member step to the lines that change neither. A new run or rollback
// resets the steps, since no line says which members need a turn.
func fillState(lines []Line) {
	phase, steps := model.Phase(""), map[string]model.Step{}
	for i := range lines {
		l := &lines[i]
		if l.Begins() {
			clear(steps)
		}
		if l.Kind == KindPhase {
			phase = l.Phase
		}
		if l.Kind == KindStep {
			steps[l.Member] = l.Step
		}
		l.Phase, l.Step = phase, steps[l.Member]
	}
}

// inferLeaders infers each line's leader from the hand-overs of its run. If a hand-over comes from an unexpected
// leader, there was an election at an unknown time, and the lines since the previous hand-over get no leader.
func inferLeaders(lines []Line) {
	leader, since := "", 0
	for i := range lines {
		switch l := &lines[i]; {
		case l.Kind == KindPhase && l.Phase == model.PhaseChecking:
			leader, since = "", i
		case l.Kind != KindHandOver:
			l.Leader = leader
		default:
			if leader == "" {
				setLeader(lines[since:i], l.Member)
			} else if leader != l.Member {
				setLeader(lines[since:i], "")
			}
			leader, since = l.Leader, i+1
		}
	}
}

func setLeader(lines []Line, leader string) {
	for i := range lines {
		lines[i].Leader = leader
	}
}

// PhaseTimes returns the duration of each phase, measured the last time that the upgrade advanced from it. Phases
// that include a pause are omitted, since their duration depends on the operator.
func PhaseTimes(lines []Line) map[model.Phase]time.Duration {
	all, began, paused := map[model.Phase]time.Duration{}, Line{}, false
	for _, l := range lines {
		if l.Kind != KindPhase {
			paused = paused || l.pauses
			continue
		}
		took, _ := timetext.Between(began.At, l.At)
		if took > 0 && !paused && !l.Begins() && l.Phase != model.PhaseFailed {
			all[began.Phase] = took
		}
		began, paused = l, false
	}
	return all
}
