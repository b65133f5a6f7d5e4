package transcript

import (
	"time"

	"github.com/theseusd/theseus/model"
)

// standing carries the phase of the upgrade and the steps of members on to the lines that
// change neither. A run and a rollback begin anew: who of them has to go is in no line.
func standing(lines []Line) {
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

// lead says who led, run by run: until the first hand-over its old leader, and from then on the
// new one. Where the next old leader is another, members have elected it at a time that no line has.
func lead(lines []Line) {
	leader, since := "", 0
	for i := range lines {
		switch l := &lines[i]; {
		case l.Kind == KindPhase && l.Phase == model.PhaseChecking:
			leader, since = "", i
		case l.Kind != KindHandOver:
			l.Leader = leader
		default:
			if leader == "" {
				led(lines[since:i], l.Member)
			} else if leader != l.Member {
				led(lines[since:i], "")
			}
			leader, since = l.Leader, i+1
		}
	}
}

func led(lines []Line, leader string) {
	for i := range lines {
		lines[i].Leader = leader
	}
}

// Spent is how long an upgrade was in the phases that it has left for the next one, the last time
// that it did. One in which it was paused is left out: that says how long people took.
func Spent(lines []Line) map[model.Phase]time.Duration {
	all, began, paused := map[model.Phase]time.Duration{}, Line{}, false
	for _, l := range lines {
		if l.Kind != KindPhase {
			paused = paused || l.pauses
			continue
		}
		from, errFrom := time.Parse(time.RFC3339, began.At)
		to, errTo := time.Parse(time.RFC3339, l.At)
		if errFrom == nil && errTo == nil && to.After(from) && !paused && !l.Begins() && l.Phase != model.PhaseFailed {
			all[began.Phase] = to.Sub(from)
		}
		began, paused = l, false
	}
	return all
}
