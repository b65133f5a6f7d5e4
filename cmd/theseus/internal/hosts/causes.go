package hosts

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/internal/runs"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
)

// The record has the cause of a failed turn in the host's row, the run's result, the issues and the transcript.
// This file lets a command say it once.

// causeOf returns why a host's turn has failed, also while it is being undone, or "".
func causeOf(n client.Node) string {
	switch {
	case model.Step(n.Step) == model.StepFailed:
		return n.Reason
	case n.Host != nil:
		return n.Host.Failure
	}
	return ""
}

// causesOf returns the texts that explain the failure of a run, with the result first, since it contains the others.
func causesOf(u client.Upgrade) []string {
	var causes []string
	if u.Status == "failed" {
		causes = append(causes, u.FinalState)
	}
	for _, n := range u.Nodes {
		causes = append(causes, causeOf(n))
	}
	return slices.DeleteFunc(causes, table.Empty)
}

// failedTurns describes the failed turns that the run's result does not have yet.
func failedTurns(u client.Upgrade) (all []string) {
	for _, n := range u.Nodes {
		if cause := causeOf(n); !strings.Contains(u.FinalState, cause) {
			all = append(all, n.Name+": "+cause)
		}
	}
	return all
}

// withoutCauses removes a cause from the end of a transcript line.
func withoutCauses(line string, causes []string) string {
	for _, cause := range causes {
		line = strings.TrimSuffix(line, ": "+cause)
		line = strings.TrimSuffix(line, ", because "+cause)
	}
	return line
}

// Line returns a transcript line for a command that follows a run of hosts. It leaves a failure to the command's
// error, unless an open turn delays that and no live screen shows the cause meanwhile.
func (v view) Line(line string, onScreen bool) string {
	u := v.run
	if onScreen || !v.inTurn() {
		line = withoutCauses(line, append(causesOf(u), u.FinalState))
	}
	return table.Abridged(line)
}

func (v view) OtherIssues(issues []string) []string {
	u := v.run
	return slices.DeleteFunc(slices.Clone(issues), func(issue string) bool {
		_, finding, ofChecks := strings.Cut(issue, " found: ")
		if ofChecks && strings.Contains(u.FinalState, finding) {
			return true
		}
		return slices.ContainsFunc(u.Nodes, func(n client.Node) bool {
			return strings.HasPrefix(issue, n.Name+": ") && strings.HasSuffix(issue, ": "+causeOf(n))
		})
	})
}

func (v view) Failure() *runs.Failed {
	e := runs.NewFailed(v.run)
	e.Remedy = "hosts: " + hostCounts(v.run) + "; " + e.Remedy + "; `" + runs.CommandFor(v.run, "status") + " -o wide` has the details"
	e.Long = true
	e.UndoFailed = e.UndoFailed || v.undoEnded(model.UndoFailed)
	e.Undone = v.undone()
	return e
}

// undone reports whether a turn has failed, and each such turn was undone.
func (v view) undone() bool {
	return v.undoEnded(model.Undone) && !v.undoEnded("") && !v.undoEnded(model.UndoFailed)
}

func (v view) inTurn() bool {
	return runs.NamesAt(v.run, model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation) != ""
}

// undoEnded reports whether the undo of a failed host has this result.
func (v view) undoEnded(result model.UndoResult) bool {
	return slices.ContainsFunc(v.run.Nodes, func(n client.Node) bool {
		return model.Step(n.Step) == model.StepFailed && hostrun.UndoResult(n.Host) == result
	})
}
