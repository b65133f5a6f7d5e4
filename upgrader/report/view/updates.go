package view

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/patch"
)

// For people an update is installed, waiting or left out. This file has the reasons for the last two.

// LeftOut holds the updates that a run has left out for one reason.
type LeftOut struct {
	Packages []string `json:"packages"`
	Sources  []string `json:"sources"` // of Packages; each is one update
	Hosts    []string `json:"hosts"`
	Reason   string   `json:"reason"`
}

func leftOutOf(r Run) (all []LeftOut) {
	add := func(n Node, name, reason string) {
		i := slices.IndexFunc(all, func(l LeftOut) bool { return l.Reason == reason })
		if i < 0 {
			i = len(all)
			all = append(all, LeftOut{Reason: reason})
		}
		all[i].Packages = appendNew(all[i].Packages, name)
		all[i].Sources = appendNew(all[i].Sources, sourceOf(n.work(), name))
		all[i].Hosts = appendNew(all[i].Hosts, n.Name)
	}
	for _, n := range r.At(model.StepFailed) {
		for _, name := range r.withheldSuspects(n) {
			add(n, name, suspectReason(n.work()))
		}
	}
	if r.Status != "finished" {
		return all
	}
	for _, n := range r.Nodes {
		w := n.work()
		var judged []string
		for _, u := range w.NotAdmitted {
			for _, name := range u.Packages {
				add(n, name, r.judgedReason(w, u))
			}
			judged = append(judged, u.Packages...)
		}
		for _, name := range w.LeftOut {
			if !slices.Contains(judged, name) {
				add(n, name, r.leftOutReason(n, name))
			}
		}
	}
	return all
}

// withheldSuspects returns the suspects of a failed host that are still withheld, with the other packages of their updates.
func (r Run) withheldSuspects(n Node) (found []string) {
	w := n.work()
	sources := sourcesOf(w, packageNames(patch.Suspects(w)))
	for _, name := range packageNames(slices.Concat(w.Packages, patch.Suspects(w))) {
		if slices.Contains(sources, sourceOf(w, name)) && r.entryFor(w, name) != nil {
			found = appendNew(found, name)
		}
	}
	return found
}

func suspectReason(w model.HostWork) string {
	if w.Blame == nil {
		return "suspected: it was part of the failed turn"
	}
	return "suspected: " + w.Blame.Why
}

// entryFor returns the newest entry that withholds a package, or nil.
func (r Run) entryFor(w model.HostWork, name string) (newest *model.Withheld) {
	for _, entry := range r.Withheld {
		later := newest == nil || entry.At > newest.At
		if later && withholds(entry, w, name) {
			newest = &entry
		}
	}
	return newest
}

func withholds(entry model.Withheld, w model.HostWork, name string) bool {
	return entry.Package == bareName(name) || entry.Source == sourceOf(w, name)
}

// withheldByUndo returns the entries that an undo has made at its start, whether or not it has reached a host.
func (r Run) withheldByUndo() (found []model.Withheld) {
	for _, entry := range r.Withheld {
		if r.Hosts.Undo && entry.Run == r.ID {
			found = append(found, entry)
		}
	}
	return found
}

func (r Run) judgedReason(w model.HostWork, u model.JudgedUpdate) string {
	if u.State == model.UpdateWithheld && len(u.Packages) > 0 {
		return r.withheldReason(w, u.Packages[0])
	}
	return UpdateReason(u)
}

func (r Run) leftOutReason(n Node, name string) string {
	w := n.work()
	switch {
	case r.Hosts.Undo:
		return staysReason(w, name)
	case slices.Contains(w.Unconfirmed, name):
		return "this version came after the plan was confirmed"
	case slices.Contains(w.Withheld, name):
		return r.withheldReason(w, name)
	case n.KeptBack[name] != "":
		return patch.KeptBack("the host", n.KeptBack[name])
	}
	return "the host kept it back; `theseus host updates` says why"
}

func staysReason(w model.HostWork, name string) string {
	for _, stay := range cmp.Or(w.Undo, &model.HostUndo{}).Stays {
		if slices.Contains(stay.Packages, name) {
			return "it cannot be undone: " + stay.Why
		}
	}
	return "it cannot be undone"
}

func (r Run) withheldReason(w model.HostWork, name string) string {
	if entry := r.entryFor(w, name); entry != nil {
		return WithheldReason(*entry)
	}
	return "it was withheld"
}

// WithheldReason says why a version is withheld.
func WithheldReason(entry model.Withheld) string {
	if entry.ByHand() {
		return "withheld by " + entry.By + ": " + entry.Reason
	}
	if legacy.WithheldForFailure(entry) {
		return "withheld after an earlier run " + legacy.WithheldCause(entry)
	}
	return "withheld: " + entry.Reason
}

// UpdateWord says whether an update is only waiting, or is left out until something changes.
func UpdateWord(u model.JudgedUpdate) string {
	switch u.State {
	case model.UpdateHeld:
		if u.Why == patch.Phased {
			return "waiting"
		}
		return "left out"
	case model.UpdateWithheld, model.UpdateWithdrawn, model.UpdateNoFirst, model.UpdateUnavailable:
		return "left out"
	}
	return "waiting"
}

// UpdateReason says why an update is not installed yet.
func UpdateReason(u model.JudgedUpdate) string {
	switch {
	case u.State == model.UpdateProven:
		return strings.TrimSuffix("it has passed its bake; "+u.Why, "; ")
	case u.State == model.UpdateReady:
		return strings.TrimSuffix("any patch may install it; "+u.Why, "; ")
	case u.State == model.UpdateUnproven && u.Why != "":
		return "it was not tried on the first hosts: " + u.Why
	case u.State == model.UpdateIll:
		return "a first host that has it is not healthy: " + u.Why
	}
	return cmp.Or(u.Why, string(u.State))
}

// countLeftOut counts updates, and also their packages if the table below names more of those.
func countLeftOut(all []LeftOut) string {
	var sources, packages []string
	for _, l := range all {
		sources = append(sources, l.Sources...)
		packages = append(packages, l.Packages...)
	}
	return countBoth(sources, packages)
}

// countBoth counts updates, and their packages too if those are more.
func countBoth(sources, packages []string) string {
	text := model.Counted(countDistinct(sources), "update")
	if n := countDistinct(packages); n > countDistinct(sources) {
		text += " (" + model.Counted(n, "package") + ")"
	}
	return text
}

// countUpdates counts the packages of one source as one update.
func countUpdates(w model.HostWork, packages []string) string {
	return model.Counted(countDistinct(sourcesOf(w, packages)), "update")
}

func countDistinct(all []string) int { return len(slices.Compact(slices.Sorted(slices.Values(all)))) }

func packageNames(changes []model.PackageChange) (all []string) {
	for _, one := range changes {
		all = append(all, one.Name)
	}
	return all
}

func sourcesOf(w model.HostWork, packages []string) (all []string) {
	for _, name := range packages {
		all = append(all, sourceOf(w, name))
	}
	return all
}

func sourceOf(w model.HostWork, name string) string {
	return cmp.Or(w.Sources[name], w.Sources[bareName(name)], bareName(name))
}

// bareName returns a package's name without its architecture.
func bareName(name string) string {
	name, _, _ = strings.Cut(name, ":")
	return name
}

func appendNew(all []string, one string) []string {
	if slices.Contains(all, one) {
		return all
	}
	return append(all, one)
}
