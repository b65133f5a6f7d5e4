package patch

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
)

func (k answers) Advice(up *model.Upgrade, members map[string]model.Member) (first []spec.Choice, start string) {
	first = undoChoices(up, members)
	if names := hostsThat(failedAfterUpdates, up, members); names != "" {
		first = append(first, spec.Advise(repairChoice(up, names)))
	}
	_, start = k.Basic.Advice(up, members)
	if len(withheldVersions(up)) > 0 {
		start = "install the other updates, without the suspects"
	}
	return first, start
}

// withheldVersions names the versions that the failures in a run have withheld.
func withheldVersions(up *model.Upgrade) (names []string) {
	for _, row := range up.Members {
		if row.Step != model.StepFailed || row.Host == nil {
			continue
		}
		for _, one := range WithheldFor(Suspects(*row.Host), Sources(up)) {
			if slices.Contains(up.Withheld, one) && !slices.Contains(names, one.String()) {
				names = append(names, one.String())
			}
		}
	}
	return names
}

// UndoWouldHelp reports whether a failed host has updates of a patch whose undo is possible, and was not tried.
func UndoWouldHelp(up *model.Upgrade, row model.Progress) bool {
	w := row.Host
	if !Updates(up) || w == nil || w.Undo == nil || w.Undo.Result != "" {
		return false
	}
	if len(Installed(row)) > 0 && len(Undoable(*w)) > 0 {
		return true
	}
	illFirstHost := slices.Contains(up.Options.First, row.ID) && w.Blame != nil && !failedUnchanged(w)
	givenUp := w.Stage != ""
	return (illFirstHost || givenUp) && up.Archive.Hosts.Continues != "" // it has the updates from an earlier run
}

func hostsThat(fit func(model.Progress) bool, up *model.Upgrade, members map[string]model.Member) string {
	var names []string
	for _, row := range up.Members {
		if fit(row) {
			names = append(names, members[row.ID].Name)
		}
	}
	return strings.Join(names, ", ")
}

func failedAfterUpdates(r model.Progress) bool {
	w := r.Host
	return r.Step == model.StepFailed && w != nil && w.After != (model.Boot{}) && len(w.Packages) > 0 && !w.Repaired && !TakenBack(r)
}

// undoChoices returns the choices after a failed patch that concern its undo.
func undoChoices(up *model.Upgrade, members map[string]model.Member) (choices []spec.Choice) {
	if order := up.Archive.Hosts; !order.Patch || order.Undo {
		return nil
	}
	if Undone(up) {
		choices = append(choices, spec.Advise("leave this run: the turn of "+hostsThat(TakenBack, up, members)+
			" was undone, and needs no repair; any later patch leaves the suspects out"))
	}
	var patched []string
	for _, r := range up.Members {
		if r.Withdrawn {
			continue
		}
		if w := r.Host; r.Step == model.StepFailed && UndoWouldHelp(up, r) || keepsUndoable(w) {
			patched = append(patched, members[r.ID].Name)
		}
		if w := r.Host; r.Step == model.StepFailed && w != nil && w.Undo != nil && len(w.Packages) == 0 && !UndoWouldHelp(up, r) {
			choices = append(choices, spec.Offer("theseus host undo --on "+members[r.ID].Name+" --ignore "+model.IgnoreUnhealthy,
				"take its previous patch back, if the restart has shown a fault of that"))
		}
	}
	if len(patched) > 0 {
		choices = append(choices, spec.Offer("theseus run undo "+target.Short(up.ID),
			"reinstall the old versions on "+natural.List(natural.Sorted(patched), 10)))
	}
	return choices
}

func keepsUndoable(w *model.HostWork) bool {
	return w != nil && w.Undo != nil && w.After != (model.Boot{}) && len(Undoable(*w)) > len(w.Undo.Reverted)
}

// repairChoice returns the advice about hosts that have failed with their packages installed.
func repairChoice(up *model.Upgrade, names string) string {
	if up.Archive.Hosts.Undo {
		return "first repair " + names + ", unless its service only lacks a quorum because its peers are down: " +
			"then continue, so that the next host gets its old versions too"
	}
	return "first repair " + names + "; later patches leave out the suspects, which `theseus host withhold` lists"
}
