package upgrade

import (
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/natural"
	"github.com/theseusd/theseus/internal/timetext"
	"github.com/theseusd/theseus/model"
)

// undoCaveat returns the sentences that say where a run cannot be undone, each after a space.
func undoCaveat(order model.HostRun, hosts []model.PlannedHost) (text string) {
	if !slices.ContainsFunc(hosts, hasUndo) {
		return " It cannot be undone."
	}
	var never, partly []string
	for _, h := range hosts {
		switch kept := len(hostrun.Undoable(h.HostWork)); {
		case order.Undo || kept == len(h.Packages):
		case kept == 0 && (h.Undo == nil || h.Undo.Fallback == ""):
			never = append(never, h.Name)
		default:
			partly = append(partly, h.Name)
		}
	}
	if len(never) > 0 {
		text += " It cannot be undone on " + strings.Join(natural.Sorted(never), ", ") + "."
	}
	if len(partly) > 0 {
		text += " It can be undone only in part on " + strings.Join(natural.Sorted(partly), ", ") + "."
	}
	return text
}

func hasUndo(h model.PlannedHost) bool { return h.Undo != nil }

func (r hostRun) planTable(w io.Writer, raw json.RawMessage) error {
	plan, err := table.Decode[model.HostPlan](raw)
	if err != nil {
		return err
	}
	if len(plan.Hosts) > 0 {
		var names []string
		var work []*model.HostWork
		undoes := !r.order.Undo && slices.ContainsFunc(plan.Hosts, hasUndo)
		table.Head(w, "HOST", "PLAN", table.WideUnless(undoes, "CAN UNDO"), "AFFECTED LEADERS", "NOTE")
		for _, h := range plan.Hosts {
			undo := "-"
			if !r.order.Undo {
				undo = cmp.Or(hostrun.UndoPlan(h.HostWork), undo)
			}
			table.Row(w, markFirst(h.Name, h.First), hostrun.Describe(h.HostWork), undo,
				cmp.Or(strings.Join(h.Leads, ", "), "-"), pendingNote(h.HostWork))
			names, work = append(names, h.Name), append(work, &h.HostWork)
		}
		packageChanges(w, r.order, names, work)
		undoNotes(w, names, work)
		planGroups(w, plan, r.options.Bake)
	}
	for i, f := range mergeHosts(plan.Findings) {
		if i == 0 && len(plan.Hosts) > 0 {
			table.Row(w, "")
		}
		severity := string(f.Severity)
		if f.Ignored {
			severity = "accepted"
		}
		table.Said(w, severity, f.Name+": "+f.String())
	}
	return nil
}

// planGroups writes the groups of a plan, and the hosts that may be out together.
func planGroups(w io.Writer, plan model.HostPlan, bake *time.Duration) {
	if len(plan.Groups) > 0 {
		table.Row(w, "")
		table.Head(w, "GROUP", "OUT AT ONCE", "HOSTS")
	}
	for _, g := range plan.Groups {
		table.Row(w, g.Name, strconv.Itoa(g.Budget), strings.Join(g.Hosts, ", "))
	}
	rounds := map[int][]string{}
	for _, h := range plan.Hosts {
		if h.Round > 0 {
			rounds[h.Round] = append(rounds[h.Round], markFirst(h.Name, h.First))
		}
	}
	if len(rounds) > 0 {
		table.Row(w, "")
		table.Head(w, "ORDER", "OUT TOGETHER, IF ALL TURNS TAKE EQUALLY LONG")
	}
	for _, round := range slices.Sorted(maps.Keys(rounds)) {
		others := func(h model.PlannedHost) bool { return h.Round == round && !h.First }
		if bake != nil && slices.ContainsFunc(plan.Hosts, others) {
			table.Row(w, "-", "a bake of "+timetext.Span(*bake))
			bake = nil
		}
		table.Row(w, strconv.Itoa(round), strings.Join(rounds[round], ", "))
	}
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

// pendingNote describes the work that is still pending on a host after a run, and the warnings of its turn.
func pendingNote(w model.HostWork) string {
	var notes []string
	if len(w.LeftOut) > 0 {
		notes = append(notes, "left out: "+strings.Join(w.LeftOut, ", "))
	}
	if len(w.Stale) > 0 {
		notes = append(notes, "old code stays in "+strings.Join(w.Stale, ", "))
	}
	for _, warning := range w.Warnings {
		notes = append(notes, "warning: "+warning)
	}
	return strings.Join(slices.DeleteFunc(append(notes, w.NeedsReboot), empty), "; ")
}

// packageChanges writes each distinct change of a package once, with its hosts. work[i] describes the work on
// host names[i], and may be nil.
func packageChanges(w io.Writer, order model.HostRun, names []string, work []*model.HostWork) {
	hosts := map[model.PackageChange][]string{}
	for i, name := range names {
		for _, p := range cmp.Or(work[i], &model.HostWork{}).Packages {
			hosts[p] = append(hosts[p], name)
		}
	}
	if len(hosts) == 0 {
		return
	}
	table.Row(w, "")
	table.Head(w, "PACKAGE", "FROM", "TO", "SECURITY", "HOSTS")
	for _, p := range slices.SortedFunc(maps.Keys(hosts), func(a, b model.PackageChange) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To), slices.Compare(hosts[a], hosts[b]))
	}) {
		security := table.Yes(p.Security)
		if !p.Security && (p.SecurityUnknown || order.Offline) { // records below protocol level 9 lack the mark
			security = "unknown"
		}
		table.Row(w, p.Name, cmp.Or(p.From, "(new)"), p.To, security, strings.Join(hosts[p], ", "))
	}
	namedFixes(w, names, work)
}

// hostRow is one host of a run, in the status, the history or a receipt.
type hostRow struct {
	name, step, reason string
	work               *model.HostWork // nil until the host has run its checks
}

// hostRows writes a row for each host of a run, and the package changes of the hosts that have had their turn.
// Kernels and boot IDs are shown if boots is true, and otherwise only with -o wide.
func hostRows(w io.Writer, order model.HostRun, rows []hostRow, boots bool) {
	var names []string
	var changed []*model.HostWork
	wide := "+"
	if boots {
		wide = ""
	}
	table.Head(w, "HOST", "STEP", "WORK", wide+"KERNEL", wide+"BOOT ID", "NOTE")
	slices.SortStableFunc(rows, func(a, b hostRow) int { return natural.Compare(a.name, b.name) })
	for _, row := range rows {
		if row.work == nil {
			table.Row(w, row.name, row.step, "", "", "", row.reason)
			continue
		}
		work, before, after := hostrun.Describe(*row.work), row.work.Before, cmp.Or(row.work.After, row.work.Before)
		if row.work.After != (model.Boot{}) {
			names, changed = append(names, row.name), append(changed, row.work)
		} else if !row.work.Empty() {
			work = "planned: " + work
		}
		work += map[model.UndoResult]string{model.Undone: "; undone", model.UndoFailed: "; undo failed"}[hostrun.UndoResult(row.work)]
		note := pendingNote(*row.work)
		if row.step == string(model.StepFailed) || row.step == string(model.StepWaiting) {
			note = strings.Join(slices.DeleteFunc([]string{row.reason, note}, empty), "; ")
		}
		table.Row(w, row.name, kind.StepWord(row.step, row.work), work, fromTo(before.Kernel, after.Kernel), fromTo(before.ID, after.ID), note)
	}
	packageChanges(w, order, names, changed)
	undoNotes(w, names, changed)
}

// undoNotes writes what was undone on the hosts, and what cannot be. Its arguments are those of packageChanges.
func undoNotes(w io.Writer, names []string, work []*model.HostWork) {
	var notes []model.Finding
	for i, name := range names {
		for _, note := range hostrun.UndoNotes(*work[i]) {
			notes = append(notes, model.Finding{Member: name, What: note})
		}
	}
	if len(notes) > 0 {
		table.Row(w, "")
	}
	for _, f := range mergeHosts(notes) {
		table.Said(w, "undo", f.String())
	}
}

func fromTo(from, to string) string { return strings.Join(slices.Compact([]string{from, to}), " -> ") }
