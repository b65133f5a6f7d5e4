package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/patch"
)

// This file describes each member of a run.

// resultOf returns a member's cell in the table.
func resultOf(r Run, n Node) string {
	if r.Hosts != nil {
		return hostResult(r, n)
	}
	step := StepWord(n)
	if r.Ended() && n.At(model.StepWaiting) {
		step = "not changed"
	}
	if n.Version == "" {
		return step
	}
	return step + ", on " + model.VersionLabel(n.Version, n.DebVersion)
}

// StepWord names a member's step for people.
func StepWord(n Node) string {
	if n.At(model.StepClaimed) {
		return "preparing"
	}
	return kind.StepWord(n.Step, n.Host)
}

func hostResult(r Run, n Node) string {
	w := n.work()
	if r.Hosts.Reboot == model.RebootNever && n.At(model.StepWaiting) { // its schedule may have changed since the plan
		w.Reboot = false
	}
	switch {
	case w.LeftBehind:
		return "not changed: it cannot be patched"
	case givenUp(n), n.At(model.StepFailed) && !r.Hosts.Patch:
		return "failed"
	case n.At(model.StepFailed):
		return "failed: " + failedWork(n)
	case n.At(model.StepDone), n.At(model.StepSkipped) && n.Earlier != nil:
		return "done: " + doneWork(r, n.wholeWork())
	case n.At(model.StepWaiting) && n.Earlier != nil:
		return "keeps " + changesText(n.wholeWork(), n.Earlier.Packages) + " from an earlier try"
	case n.At(model.StepWaiting) && r.Ended():
		return "not changed"
	case n.Overdue:
		return "silent since it was " + StepWord(n)
	case n.At(model.StepSkipped) && r.installs():
		return "already had every update that it may install"
	case n.At(model.StepSkipped):
		return "had nothing to do"
	case n.Host == nil:
		return StepWord(n)
	case n.At(model.StepWaiting) && r.followsFirst(n) && len(w.Packages) > 0: // it gets only those that pass the bake
		return "not changed yet; up to " + plannedWork(w)
	case n.At(model.StepWaiting):
		return "not changed yet; planned: " + plannedWork(w)
	}
	return StepWord(n) + ": " + plannedWork(w)
}

// followsFirst reports whether a host waits for the run's first hosts.
func (r Run) followsFirst(n Node) bool {
	return !n.First && slices.ContainsFunc(r.Nodes, func(other Node) bool { return other.First })
}

func plannedWork(w model.HostWork) string {
	if len(w.Packages) == 0 {
		return patch.Describe(w)
	}
	updates := countUpdates(w, packageNames(w.Packages))
	w.Packages = nil
	if w.Empty() {
		return updates
	}
	return updates + ", " + patch.Describe(w)
}

func doneWork(r Run, w model.HostWork) string {
	var parts []string
	packages := packageNames(w.Packages)
	updates := countBoth(sourcesOf(w, packages), packages) // both numbers, to match the package count in the transcript
	if len(w.Packages) > 0 && r.Hosts.Undo {
		parts = append(parts, updates+" undone")
	} else if len(w.Packages) > 0 {
		parts = append(parts, updates+" installed")
	}
	if restarted := slices.Concat(w.Restart, w.Others); w.Reboot {
		parts = append(parts, "rebooted")
	} else if len(restarted) > 0 {
		parts = append(parts, "restarted "+natural.List(restarted, 2*few))
	}
	return cmp.Or(strings.Join(parts, ", "), "nothing to do")
}

// failedWork says which packages a failed host has now.
func failedWork(n Node) string {
	w := n.work()
	switch {
	case n.Withdrawn:
		return "an operator has undone the patch"
	case len(w.Packages) == 0 || w.After == (model.Boot{}):
		return "no package was changed"
	}
	var back, stay []model.PackageChange
	for _, one := range w.Packages {
		if w.Undo != nil && slices.Contains(w.Undo.Reverted, one.Name) {
			back = append(back, one)
		} else {
			stay = append(stay, one)
		}
	}
	var parts []string
	if len(back) > 0 {
		parts = append(parts, countUpdates(w, packageNames(back))+" undone")
	}
	if len(stay) > 0 {
		parts = append(parts, "still installed: "+changesText(w, stay))
	}
	if !needsRepair(n) {
		parts = append(parts, "healthy again")
	} else if len(back) > 0 {
		parts = append(parts, "that has not repaired it")
	}
	return strings.Join(parts, "; ")
}

// changesText names a few changes with their old versions, which a person needs to go back by hand. It counts more.
func changesText(w model.HostWork, changes []model.PackageChange) string {
	if len(changes) > few {
		return countUpdates(w, packageNames(changes))
	}
	var all []string
	for _, one := range changes {
		all = append(all, fmt.Sprintf("%s %s -> %s", one.Name, cmp.Or(one.From, "(new)"), one.To))
	}
	return strings.Join(all, ", ")
}

// notesOf returns a member's warnings, and the work that remains after its turn.
func notesOf(r Run, n Node) (notes []string) {
	w := n.work()
	if n.At(model.StepWaiting, model.StepExcluded, model.StepSkipped, model.StepDone) && !r.mentions(cmp.Or(n.Waits, n.Reason)) {
		notes = append(notes, cmp.Or(n.Waits, n.Reason))
	}
	if n.At(model.StepFailed) && needsRepair(n) {
		notes = append(notes, patch.StayNotes(suspectsThatStay(w))...)
	}
	notes = append(notes, w.Warnings...)
	if w.NeedsReboot != "" {
		notes = append(notes, w.NeedsReboot)
	}
	if len(w.Stale) > 0 && w.After != (model.Boot{}) {
		notes = append(notes, "old code still runs in "+natural.List(w.Stale, few)+"; "+staleRemedy(r))
	}
	return notes
}

// suspectsThatStay returns the reasons why suspects cannot be undone.
func suspectsThatStay(w model.HostWork) (all []model.Staying) {
	suspects := packageNames(patch.Suspects(w))
	for _, stay := range cmp.Or(w.Undo, &model.HostUndo{}).Stays {
		if slices.ContainsFunc(stay.Packages, func(name string) bool { return slices.Contains(suspects, name) }) {
			all = append(all, stay)
		}
	}
	return all
}

// mentions reports whether a text is empty, or part of the run's wait or result.
func (r Run) mentions(text string) bool {
	return strings.Contains(r.wait().What, text) || strings.Contains(r.FinalState, text)
}

func staleRemedy(r Run) string {
	someHosts := len(r.Selection)+len(r.Omitted) > 0
	return patch.StaleRemedy(*r.Hosts, someHosts)
}
