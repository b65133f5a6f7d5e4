package patch

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// undoCaveat returns the sentences that say where a run cannot be undone, each after a space.
func undoCaveat(order model.HostRun, hosts []model.PlannedHost) (text string) {
	if !slices.ContainsFunc(hosts, hasUndo) {
		return " It cannot be undone."
	}
	var never, partly []string
	for _, h := range hosts {
		switch kept := len(patch.Undoable(h.HostWork)); {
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

// dryRunTable is writePlan with the next step.
func (r hostRun) dryRunTable(w io.Writer, plan model.HostPlan) {
	r.writePlan(w, plan)
	needsOptions := slices.ContainsFunc(plan.Findings, func(f model.Finding) bool { return f.Name == "options" }) // such as --first
	if plan.OK && !needsOptions && slices.ContainsFunc(plan.Hosts, func(h model.PlannedHost) bool { return !h.Empty() }) {
		table.Brief(w, "next", "repeat this command without --dry-run")
	}
}

// writePlan begins with the findings that block the start, and with the services that stop and the hosts that reboot.
func (r hostRun) writePlan(w io.Writer, plan model.HostPlan) {
	table.Page(w)
	findings := mergeHosts(plan.Findings)
	for _, f := range findings {
		if f.Refuses() {
			table.Brief(w, string(f.Severity), f.Name+": "+f.String())
		}
	}
	if len(plan.Hosts) > 0 {
		if slices.ContainsFunc(findings, model.Finding.Refuses) {
			table.Row(w, "")
		}
		r.planHosts(w, plan)
	}
	for _, f := range slices.DeleteFunc(findings, model.Finding.Refuses) {
		severity := string(f.Severity)
		if f.Ignored {
			severity = "accepted"
		}
		table.Brief(w, severity, f.Name+": "+f.String())
	}
}

func (r hostRun) planHosts(w io.Writer, plan model.HostPlan) {
	var hosts []hostRow
	var cells [][]string
	early := map[string][]string{} // by host
	for _, h := range plan.Hosts {
		undo := "-"
		if !r.order.Undo {
			undo = cmp.Or(patch.UndoPlan(h.HostWork), undo)
		}
		cells = append(cells, []string{markFirst(h.Name, h.First), patch.Describe(h.HostWork), undo, cmp.Or(strings.Join(h.Leads, ", "), "-")})
		hosts = append(hosts, hostRow{name: h.Name, work: &h.HostWork})
		for _, service := range slices.Sorted(maps.Keys(h.StopsEarly)) {
			early[h.Name] = append(early[h.Name], service+" stops early, because "+h.StopsEarly[service])
		}
	}
	undoes := !r.order.Undo && slices.ContainsFunc(plan.Hosts, hasUndo)
	table.Grid(w, []string{"HOST", "PLAN", table.WideUnless(undoes, "CAN UNDO"), "AFFECTED LEADERS"}, cells)
	planGroups(w, plan, r.options.Bake)
	table.Row(w, "")
	packageChanges(w, r.order, hosts)
	hostNotes(w, "stop", hosts, func(h hostRow) []string { return early[h.name] })
	hostNotes(w, "reboot", hosts, func(h hostRow) (notes []string) {
		if h.work.Reboot && len(h.work.Restart) > 0 {
			notes = append(notes, "stops "+strings.Join(h.work.Restart, ", "))
		}
		if h.work.Undo != nil && h.work.Undo.Fallback != "" {
			notes = append(notes, "fallback to kernel "+h.work.Undo.Fallback)
		}
		return notes
	})
	pendingNotes(w, hosts)
	undoNotes(w, hosts, "")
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
