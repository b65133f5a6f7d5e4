package control

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// situation is the recorded upgrade, evaluated against this member's wall clock.
type situation struct {
	*model.Upgrade
	leading  bool
	hour     rollout.StartHour // state of the scheduled start; "" without one
	retryDue bool              // no start was tried within TryEvery
	open     bool              // the maintenance window is open
}

// action is the leader's step for a schedule or a window.
type action string

const (
	drop       action = "drop the schedule, and note why"
	begin      action = "start as `theseus system upgrade start` does, or note why it cannot start"
	noteWindow action = "note when the window opens"
)

func rows() []rollout.Row[situation, action] {
	return []rollout.Row[situation, action]{
		rollout.When("the leader", "a scheduled start is more than 15 minutes late", tooLate, drop),
		rollout.When("the leader", "a scheduled start is due, and was not tried for 5 seconds", due, begin),
		rollout.When("the leader", "members wait for their turn, and the window is closed", windowClosed, noteWindow),
	}
}

// tooLate reports whether the start is overdue. An overdue start is dropped, so that an upgrade scheduled for
// the night does not begin at noon.
func tooLate(s situation) bool { return s.leading && s.hour == rollout.StartLate }

// due reports whether to try the start now. A refused start is retried, since a member may soon be ready, but
// with a delay, since each try calls every member.
func due(s situation) bool { return s.leading && s.hour == rollout.StartDue && s.retryDue }

// windowClosed reports whether members wait for a closed window. The leader then adds a note, so that the
// transcript explains the wait.
func windowClosed(s situation) bool {
	return s.leading && !s.open && s.Phase == model.PhaseRolling && s.Turn == nil && !rollout.Resting(s.Upgrade) &&
		slices.ContainsFunc(s.Members, func(p model.Progress) bool { return p.Step == model.StepWaiting })
}
