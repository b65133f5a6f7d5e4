package patch

import (
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/spec"
)

// Package fsm applies the log by these rules, so a change of their results needs a new protocol level.

// Retriable reports whether a run has failed before any turn, and no operator has stopped it. up may be nil.
func Retriable(up *model.Upgrade) bool {
	return up != nil && up.Phase == model.PhaseFailed && !up.Stop && !spec.HadTurn(up)
}

// Repeats reports whether the schedule's retry of a patch has failed before any turn too. The first failure stands for
// all: a repeat gets no notification and no receipt, and the next patch drops it from the history.
func (answers) Repeats(up *model.Upgrade) bool {
	return Retriable(up) && up.ScheduledTry > 1 && up.Runs == 1
}

// ScheduledBy returns the Upgrade.By of a scheduled patch. The default schedule has no name.
func ScheduledBy(schedule, user string) string {
	return strings.TrimSpace("the schedule "+schedule) + " of " + user
}

// ApprovedBy reports whether an entry sets the schedule that has started u. That schedule may have changed since.
func (answers) ApprovedBy(u *model.Upgrade, a model.Act) bool {
	if Purpose(u) != "" && u.Archive.Hosts.Scheduled.SetAt != "" {
		s := u.Archive.Hosts.Scheduled
		return a.At == s.SetAt && u.By == ScheduledBy(s.Schedule, a.By)
	}
	name, sets := legacy.ScheduleSet(a)
	return sets && u.By == ScheduledBy(name, a.By)
}
