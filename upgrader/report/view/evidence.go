package view

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// This file gathers the causes of a run's failure.

// Evidence is the cause of a failure or a wait.
type Evidence struct {
	Host  string   `json:"host,omitempty"`
	Cause string   `json:"cause"`
	Logs  []string `json:"logs,omitempty"` // each has the name of a unit, and its most telling lines
	Job   string   `json:"job,omitempty"`  // the ID of the job whose log has more
}

// String returns the cause with its host.
func (e Evidence) String() string {
	if e.Host == "" {
		return e.Cause
	}
	return e.Host + ": " + e.Cause
}

// failureOf returns the record of the failure in a member's row, which is empty if there is none.
func (r Run) failureOf(n Node) model.Failure {
	for _, f := range slices.Backward(r.Failures) {
		if f.Member == n.ID && f.Cause == n.Reason {
			return f
		}
	}
	return model.Failure{}
}

// evidenceOfRun returns the failure of a whole run, with the logs of the members' failures that it names.
func (r Run) evidenceOfRun(cause string) Evidence {
	e := Evidence{Cause: cause}
	for _, f := range r.Failures {
		if strings.Contains(cause, f.Cause) {
			e.addLogs(f.Logs)
		}
	}
	return e
}

func (e *Evidence) addLogs(logs []model.LogExcerpt) {
	for _, log := range logs {
		e.Logs = appendNew(e.Logs, log.Unit+": "+cmp.Or(log.Cause, log.End))
	}
}

// FailedTurns returns the causes of the turns that have failed, also while they are being undone.
func (r Run) FailedTurns() (all []Evidence) {
	for _, n := range r.Nodes {
		e := Evidence{Host: n.Name, Cause: n.work().Failure} // it is set as soon as an undo begins
		if n.At(model.StepFailed, model.StepReverted, model.StepReverting) {
			e.Cause = n.Reason
			e.addLogs(r.failureOf(n).Logs)
		}
		if e.Cause != "" {
			all = append(all, e)
		}
	}
	return all
}

// failures returns the causes of a run's failed turns, or else of the run itself.
func failures(r Run) []Evidence {
	all := r.FailedTurns()
	requested := r.AskedBy != "" && r.RollBack != model.BackFailed
	if r.Status != "failed" || requested {
		return all
	}
	final := r.FinalState
	if r.RollBack == model.BackDone && r.Failure != "" {
		final = r.Failure
	}
	if final == "" || slices.ContainsFunc(all, func(e Evidence) bool { return e.String() == final }) {
		return all
	}
	all = slices.DeleteFunc(all, func(e Evidence) bool { return strings.Contains(final, e.Cause) })
	return append(all, r.evidenceOfRun(final))
}
