package runview

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/member/target"
)

// This file adds what a run's record has kept of earlier failures, and the marks of later events.

// addEarlierFailures names the failures that a rollback or an unstage has overwritten in the rows.
func (s *Summary) addEarlierFailures(r Run) {
	if m := r.FailedMigration; m != nil {
		said := slices.IndexFunc(s.Evidence, func(e Evidence) bool { return strings.Contains(e.Cause, m.Error) })
		if said < 0 {
			said = len(s.Evidence)
			s.Evidence = append(s.Evidence, Evidence{Cause: "the migration " + m.Name + " failed: " + m.Error})
		}
		s.Evidence[said].Job = m.Job
		if log := "theseus jobs log " + m.Job; r.Past && indexOf(s.Choices, log) < 0 {
			s.Choices = append(s.Choices, Choice{log, "show the migration's output"})
		}
	}
	if r.Failure != "" && len(s.Evidence) == 0 {
		s.Evidence = append(s.Evidence, r.evidenceOfRun(r.Failure))
	}
}

// addMarks adds the later events that concern a run's result.
func (s *Summary) addMarks(r Run) {
	back := r.TakenBack
	if back == nil {
		return
	}
	s.Marks = append(s.Marks, "taken back on "+list(back.Hosts)+" at "+moment(back.At)+", by "+back.By+
		" in the run "+target.Short(back.Run))
}
