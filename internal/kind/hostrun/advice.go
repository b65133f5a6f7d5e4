package hostrun

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

func (k answers) Failed(up *model.Upgrade, subject, because, why string) string {
	text := k.Basic.Failed(up, subject, because, why)
	if Undone(up) {
		text = subject + " has halted, and its failed turn was undone" + because
		if slices.ContainsFunc(up.Members, func(row model.Progress) bool { return row.Step == model.StepDone }) {
			text += "; the hosts before it keep their updates"
		}
	}
	if up.ScheduledTry > 0 && Retriable(up) {
		text += "; no host had a turn, and the schedule tries again while its window is open"
	}
	return text + "; see `" + why + "`"
}

func (k answers) Advice(up *model.Upgrade, members map[string]model.Member) (first []string, start string) {
	first = undoChoices(up, members)
	if names := hostsThat(failedAfterUpdates, up, members); names != "" {
		first = append(first, repairChoice(up, names))
	}
	_, start = k.Basic.Advice(up, members)
	if slices.ContainsFunc(up.Members, TakenBack) {
		start = "try again once the bad package has a newer version; if you have withheld it, add --ignore " + FindingFailedUpdate
	}
	return first, start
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
	return r.Step == model.StepFailed && r.Host != nil && r.Host.After != (model.Boot{}) && len(r.Host.Packages) > 0 && !TakenBack(r)
}

// undoChoices returns the choices after a failed patch that concern its undo.
func undoChoices(up *model.Upgrade, members map[string]model.Member) (choices []string) {
	if order := up.Archive.Hosts; !order.Patch || order.Undo {
		return nil
	}
	if Undone(up) {
		choices = append(choices, "wait for newer versions, which a schedule installs by itself; the turn of "+
			hostsThat(TakenBack, up, members)+" was undone, and needs no repair")
	}
	var patched []string
	var options string
	for _, r := range up.Members {
		if r.Withdrawn {
			continue
		}
		if w := r.Host; w != nil && w.Undo != nil && w.After != (model.Boot{}) && len(Undoable(*w)) > len(w.Undo.Reverted) {
			patched = append(patched, members[r.ID].Name)
		}
		if w := r.Host; r.Step == model.StepFailed && w != nil && w.Undo != nil && len(w.Packages) == 0 {
			choices = append(choices, "theseus host undo --on "+members[r.ID].Name+" --ignore "+model.IgnoreUnhealthy+
				": take its previous patch back, if the restart has shown a fault of that")
		}
		if failedAfterUpdates(r) {
			options = " --ignore " + model.IgnoreUnhealthy
		}
	}
	effect := ": reinstall the old versions there"
	if options != "" && up.Options.Beside() { // the failed host counts against its cluster while the run is open
		effect += ", after `theseus run stop " + target.Short(up.ID) + "`"
	}
	if len(patched) > 0 {
		choices = append(choices, "theseus host undo --on "+strings.Join(natural.Sorted(patched), ",")+options+effect)
	}
	return choices
}

// repairChoice returns the advice about hosts that have failed with their packages installed.
func repairChoice(up *model.Upgrade, names string) string {
	if up.Archive.Hosts.Undo {
		return "first repair " + names + ", unless its service only lacks a quorum because its peers are down: " +
			"then continue, so that the next host gets its old versions too"
	}
	return "first repair " + names + "; if an update is at fault, keep it out with `theseus host withhold`; " +
		"otherwise the next run installs it on the next host"
}
