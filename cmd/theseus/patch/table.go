package patch

import (
	"cmp"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/patch"
)

// hostRow is one host of a run, in the status, the history or a receipt.
type hostRow struct {
	name, step, reason string
	work               *model.HostWork // nil until the host has run its checks
}

// hostRows writes the hosts of a past run, their package changes and their notes. Nothing in said is repeated.
func hostRows(w io.Writer, order model.HostRun, rows []hostRow, boots bool, said string) {
	slices.SortStableFunc(rows, func(a, b hostRow) int { return natural.Compare(a.name, b.name) })
	hostTable(w, order, rows, boots)
	table.Row(w, "")
	hostChanges(w, order, rows)
	hostNotes(w, "reason", rows, func(h hostRow) []string {
		if h.step != string(model.StepFailed) && h.step != string(model.StepWaiting) {
			return nil
		}
		return unsaid(said, h.reason)
	})
	pendingNotes(w, lists.Without(rows, func(row hostRow) bool { return row.work == nil }))
	undoNotes(w, changedHosts(rows), said)
}

// hostTable writes a row for each host. Kernels and boot IDs are shown if boots is true, and otherwise only with -o wide.
func hostTable(w io.Writer, order model.HostRun, rows []hostRow, boots bool) {
	var cells [][]string
	for _, row := range rows {
		if row.work == nil {
			cells = append(cells, []string{row.name, row.step, "", "", ""})
			continue
		}
		shown := *row.work
		if order.Reboot == model.RebootNever && row.step == string(model.StepWaiting) { // its schedule may have changed since the plan
			shown.Reboot = false
		}
		work, before, after := patch.Describe(shown), row.work.Before, cmp.Or(row.work.After, row.work.Before)
		if row.planned() {
			work = "planned: " + work
		}
		work += map[model.UndoResult]string{model.Undone: "; undone", model.UndoFailed: "; undo failed"}[patch.UndoResult(row.work)]
		step := kind.StepWord(row.step, row.work)
		cells = append(cells, []string{row.name, step, work, fromTo(before.Kernel, after.Kernel), fromTo(before.ID, after.ID)})
	}
	table.Grid(w, []string{"HOST", "STEP", "WORK", table.WideUnless(boots, "KERNEL"), table.WideUnless(boots, "BOOT ID")}, cells)
}

func (h hostRow) changed() bool { return h.work != nil && h.work.After != (model.Boot{}) }
func (h hostRow) planned() bool { return h.work != nil && !h.changed() && !h.work.Empty() }

// changedHosts returns the hosts that have had their turns.
func changedHosts(rows []hostRow) []hostRow {
	return lists.Without(rows, func(row hostRow) bool { return !row.changed() })
}

// hostChanges writes the package changes of the hosts that have had their turns, and with -o wide those that are planned.
func hostChanges(w io.Writer, order model.HostRun, rows []hostRow) {
	packageChanges(w, order, changedHosts(rows))
	planned := lists.Without(rows, func(row hostRow) bool { return !row.planned() })
	if order.Patch && len(planned) > 0 && table.Wide(w) {
		table.Row(w, "planned:")
		packageChanges(w, order, planned)
	}
}

// unsaid returns the texts that are no part of said.
func unsaid(said string, texts ...string) []string {
	return slices.DeleteFunc(texts, func(text string) bool { return strings.Contains(said, text) })
}

// namesShown is the number of names in a list of a summary.
const namesShown = 5

// hostNotes writes each distinct note once, after the names of its hosts.
func hostNotes(w io.Writer, label string, hosts []hostRow, notesOf func(hostRow) []string) {
	var notes []string
	names := map[string][]string{} // by note
	for _, h := range hosts {
		for _, note := range lists.Without(notesOf(h), table.Empty) {
			if names[note] == nil {
				notes = append(notes, note)
			}
			names[note] = append(names[note], h.name)
		}
	}
	for i, note := range notes {
		notes[i] = table.List(w, natural.Sorted(names[note]), 2*namesShown) + ": " + note
	}
	table.Brief(w, label, table.First(w, notes, run.NotesShown)...)
}

// pendingNotes writes the warnings of the hosts' turns, and the work that is still pending after the run.
func pendingNotes(w io.Writer, hosts []hostRow) {
	hostNotes(w, "warning", hosts, func(h hostRow) []string { return h.work.Warnings })
	hostNotes(w, "note", hosts, func(h hostRow) []string {
		notes := []string{h.work.NeedsReboot}
		if len(h.work.Withheld) > 0 {
			notes = append(notes, "withheld: "+table.List(w, h.work.Withheld, namesShown))
		}
		if len(h.work.LeftOut) > 0 {
			notes = append(notes, "left out: "+table.List(w, h.work.LeftOut, namesShown))
		}
		if len(h.work.NotAdmitted) > 0 {
			notes = append(notes, "not installed: "+patch.NotAdmitted(h.work.NotAdmitted))
		}
		if len(h.work.Stale) > 0 {
			notes = append(notes, "old code stays in "+table.List(w, h.work.Stale, patch.Few))
		}
		return notes
	})
}

// undoNotes writes what was undone on the hosts, and what cannot be.
func undoNotes(w io.Writer, hosts []hostRow, said string) {
	most := patch.Few
	if table.Wide(w) {
		most = math.MaxInt
	}
	hostNotes(w, "undo", hosts, func(h hostRow) []string { return unsaid(said, patch.UndoNotesUpTo(*h.work, most)...) })
}

func markFirst(host string, first bool) string {
	if first {
		return host + " (first)"
	}
	return host
}

// mergeHosts joins the findings that differ only in their hosts.
func mergeHosts(findings []model.Finding) (merged []model.Finding) {
	for _, f := range findings {
		i := slices.IndexFunc(merged, func(other model.Finding) bool {
			ofHosts := f.Member != "" && other.Member != ""
			other.Member = f.Member
			return ofHosts && other == f
		})
		if i < 0 {
			merged = append(merged, f)
		} else {
			merged[i].Member += ", " + f.Member
		}
	}
	return merged
}

func fromTo(from, to string) string { return strings.Join(slices.Compact([]string{from, to}), " -> ") }
