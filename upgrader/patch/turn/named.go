package turn

import (
	"context"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// This file keeps a patch with --only from succeeding without an update that it names.

// namesUpdates reports whether a person has named the updates of a patch.
func namesUpdates(order model.HostRun) bool {
	return len(order.Packages) > 0 && order.Scheduled == nil && !order.Undo
}

// missedFindings objects to the updates that a host leaves out of a patch with --only. withheld names some of them.
func missedFindings(order model.HostRun, leftOut, withheld []string) (found []model.Finding) {
	if !namesUpdates(order) {
		return nil
	}
	add := func(names []string, why, remedy string) {
		if len(names) > 0 {
			found = append(found, model.Finding{Name: patch.FindingPackages, Severity: model.Soft,
				What:   "--only asks for the update of " + natural.List(names, patch.Few) + ", which " + why,
				Remedy: remedy + ", or leave the host out with --on"})
		}
	}
	others := without(leftOut, withheld)
	add(without(leftOut, others), "is withheld", "allow it with `theseus host allow`")
	add(others, "this host leaves out", "remove the cause that `theseus host updates` shows, such as a hold")
	return found
}

// checkNamed fails a turn that has installed nothing yet, if a named update was ruled out after the checks of the run.
func (t *turn) checkNamed() error {
	if t.needs.Installing || len(t.needs.Changed) > 0 {
		return nil
	}
	withheld := without(t.needs.Withheld, merelyLeftOut(t.work))
	if refused := agent.Refusals(missedFindings(t.order, t.needs.Blocked, withheld), t.Options); len(refused) > 0 {
		return step.Failure(strings.Join(refused, "; "))
	}
	return nil
}

// settleUpdates is leaveOutWithheld at the last moment before the installation.
func (t *turn) settleUpdates(ctx context.Context) error {
	if err := t.leaveOutWithheld(ctx); err != nil || !namesUpdates(t.order) {
		return err
	}
	if err := t.look(ctx); err != nil {
		return err
	}
	return t.checkNamed()
}
