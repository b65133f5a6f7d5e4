package report

import (
	"strings"

	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// undoChoices returns the choices after a failed patch that concern its undo.
func undoChoices(p ledger.Picture) (choices []string) {
	up := p.Upgrade
	if order := up.Archive.Hosts; order == nil || !order.Patch || order.Undo {
		return nil
	}
	if hostrun.Undone(up) {
		choices = append(choices, "wait for newer versions, which a schedule installs by itself; the turn of "+pending(p, hostrun.TakenBack)+
			" was undone, and needs no repair")
	}
	var patched []string
	var options string
	for _, r := range up.Members {
		if r.Withdrawn {
			continue
		}
		if w := r.Host; w != nil && w.Undo != nil && w.After != (model.Boot{}) && len(hostrun.Undoable(*w)) > len(w.Undo.Reverted) {
			patched = append(patched, r.ID)
		}
		if w := r.Host; r.Step == model.StepFailed && w != nil && w.Undo != nil && len(w.Packages) == 0 {
			choices = append(choices, "theseus host undo --on "+p.Members[r.ID].Name+" --ignore "+model.IgnoreUnhealthy+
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
		choices = append(choices, "theseus host undo --on "+strings.Join(Names(p, patched), ",")+options+effect)
	}
	return choices
}

// repairChoice returns the advice about hosts that have failed with their packages installed.
func repairChoice(up *model.Upgrade, names string) string {
	if up.Archive.Hosts.Undo {
		return "first repair " + names + ", unless its service only lacks a quorum because its peers are down: " +
			"then continue, so that the next host gets its old versions too"
	}
	return "first repair " + names + "; if an update is at fault, hold that package on every host; otherwise the next run installs it on the next host"
}
