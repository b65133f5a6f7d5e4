package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model/target"
)

// This file adds what a run's record has kept of earlier failures, and the marks of later events.

// addEarlierFailures names the failures that a rollback or an unstage has overwritten in the rows.
func (s *Summary) addEarlierFailures(r Run) {
	if r.Failure != "" && len(s.Evidence) == 0 {
		s.Evidence = append(s.Evidence, r.evidenceOfRun(r.Failure))
	}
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
}

// addMarks adds the later events that concern a run's result.
func (s *Summary) addMarks(r Run) {
	if closed := r.Closed; closed != nil {
		verb := "unstaged"
		if r.Hosts != nil || r.Restart {
			verb = "stopped"
		}
		s.Marks = append(s.Marks, verb+" at "+moment(closed.At)+", by "+closed.By)
	}
	if back := r.TakenBack; back != nil {
		s.Marks = append(s.Marks, "taken back on "+list(back.Hosts)+" at "+moment(back.At)+", by "+back.By+
			" in the run "+target.Short(back.Run))
	}
}

// addEarlierTries keeps the end of a repeated run from reading like its whole story.
func (s *Summary) addEarlierTries(r Run) {
	if r.Runs > 1 && r.Ended() {
		text := fmt.Sprintf("this was start %d of the run; `theseus system upgrade history` lists each start", r.Runs)
		s.Notes = append(s.Notes, Note{Text: text})
	}
}
