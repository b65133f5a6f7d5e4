package upgrade

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/model"
)

// hostRunTable is `run show` for a patch, a reboot or an undo.
func hostRunTable(w io.Writer, u client.Upgrade) {
	said := hostRunSummary(w, u)
	table.Row(w, "")
	var rows []hostRow
	for _, n := range u.Nodes {
		rows = append(rows, hostRow{markFirst(n.Name, n.First), n.Step, cmp.Or(n.Waits, n.Reason), n.Host})
	}
	hostRows(w, *u.Hosts, rows, false, said)
}

// hostRunWhy is `run why` for such a run.
func hostRunWhy(w io.Writer, u client.Upgrade) {
	said := hostRunSummary(w, u)
	if u.Over() {
		return
	}
	var held []hostRow
	for _, n := range u.Nodes {
		held = append(held, hostRow{name: n.Name, reason: n.Waits})
	}
	hostNotes(w, "held up", held, func(h hostRow) []string { return unsaid(said, h.reason) })
	var last []string
	for _, line := range u.Transcript[max(0, len(u.Transcript)-linesOfWhy):] {
		last = append(last, withoutCauses(line, causesOf(u)))
	}
	table.Brief(w, "last", last...)
}

// hostRunSummary writes the state of a run, its cause and the operator's choices. It returns the text of the cause.
func hostRunSummary(w io.Writer, u client.Upgrade) (said string) {
	table.Page(w)
	wait := cmp.Or(u.WaitingFor, &client.WaitingFor{})
	table.Row(w, "status", client.Standing(u.Status, u.Outcome, u.AskedBy))
	table.Brief(w, "blocked by", wait.Why)
	causes := failedTurns(u)
	if u.Outcome == model.OutcomeFailed {
		causes = slices.Insert(causes, 0, u.FinalState)
	} else {
		table.Brief(w, "ended", u.FinalState)
	}
	table.Brief(w, "cause", table.First(w, causes, 1)...)
	table.Brief(w, "run", u.Hosts.Title()+" "+strings.Join(valueFlags(u.Selection), " "))
	table.Optional(w, "id", shownID(w, u.ID))
	table.Brief(w, "hosts", hostCounts(u))
	if u.Outcome != model.OutcomeFailed {
		table.Optional(w, "outcome", outcome(u.Outcome, u.AskedBy))
	}
	table.Optional(w, "expected end", u.ExpectedEnd)
	table.Brief(w, "waiting for", awaited(wait))
	table.Optional(w, "since", relativeTime(wait.Since))
	if wait.Until != "" {
		table.Brief(w, "until", relativeTime(wait.Until)+"; then "+wait.Then)
	}
	table.Brief(w, "you can", wait.Choices...)
	table.Brief(w, "superseded", table.First(w, u.Superseded, notesShown)...)
	table.Brief(w, "issue", table.First(w, OtherIssues(u, u.Issues), 2)...)
	table.Brief(w, "next", u.Staging)
	return strings.Join(append(causes, u.FinalState, wait.Why), "\n")
}

// shownID returns the ID of a run for a table.
func shownID(w io.Writer, id string) string {
	if table.Wide(w) {
		return id
	}
	return target.Short(id)
}

// hostCounts says how far a run has come, as in "1 done, 1 failed, 1 waiting".
func hostCounts(u client.Upgrade) string {
	hosts := map[string]int{}
	for _, n := range u.Nodes {
		if u.Over() && model.Step(n.Step) == model.StepWaiting {
			hosts["without a turn"]++
		} else {
			hosts[kind.StepWord(n.Step, n.Host)]++
		}
	}
	var counts []string
	for _, step := range slices.Sorted(maps.Keys(hosts)) {
		counts = append(counts, fmt.Sprint(hosts[step], " ", step))
	}
	return strings.Join(counts, ", ")
}
