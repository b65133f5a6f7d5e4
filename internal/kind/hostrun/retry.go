package hostrun

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Package fsm applies the log by these rules, so a change of their results needs a new protocol level.

// HadTurn reports whether a host has had a turn, counting turns from before the run was started again.
func HadTurn(up *model.Upgrade) bool {
	return len(up.Lost) > 0 || slices.ContainsFunc(up.Members, func(row model.Progress) bool {
		return row.Claimed != "" || row.Before > 0 || row.Step == model.StepFailed && row.Attempt > 0
	})
}

// Retriable reports whether a run has failed before any turn, and no operator has stopped it. up may be nil.
func Retriable(up *model.Upgrade) bool {
	return up != nil && up.Phase == model.PhaseFailed && !up.Stop && !HadTurn(up)
}

// FailedAgain reports whether the schedule's retry of a patch has failed before any turn too. The first failure stands for
// all: a repeat gets no notification and no receipt, and the next patch drops it from the history.
func FailedAgain(up *model.Upgrade) bool { return Retriable(up) && up.ScheduledTry > 1 && up.Runs == 1 }

// ScheduledBy returns the Upgrade.By of a scheduled patch. The default schedule has no name.
func ScheduledBy(schedule, user string) string {
	return strings.TrimSpace("the schedule "+schedule) + " of " + user
}
