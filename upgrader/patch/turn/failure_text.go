package turn

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// This file describes a turn that has failed. Its reason gets what went wrong, and only the transcript repeats its work.

func (t *turn) describeEnd(ctx context.Context, end *step.Ending) {
	if len(t.Journal.OldFiles) > 0 {
		end.Reason += "; other units were restarted for a new " + natural.List(t.Journal.OldFiles, patch.Few)
	}
	end.Work = describeChanges(t.order, t.work.Packages)
	if j := t.Journal.Undo; j != nil {
		end.Reason += clauses(patch.KernelNotes(t.work)) + clauses(undoTroubles(j))
		end.Work += clauses(t.undoWork(j))
		if j.Result == model.UndoFailed {
			end.Fault.Logs = slices.Concat(end.Fault.Logs, j.Logs)
		}
	}
	end.Reason += describeDowngrade(t.work, t.downgrades(ctx))
}

// clauses joins texts that continue a sentence.
func clauses(texts []string) (joined string) {
	for _, text := range texts {
		joined += "; " + text
	}
	return joined
}

func describeChanges(order model.HostRun, changes []model.PackageChange) string {
	var all []string
	for _, p := range changes {
		all = append(all, fmt.Sprintf("%s %s -> %s", p.Name, cmp.Or(p.From, "(new)"), p.To))
	}
	switch {
	case len(all) > 0:
		return "; changed packages: " + patch.NamedOrCounted(all)
	case order.Patch:
		return "; no package was changed"
	}
	return ""
}

// undoTroubles describes what has not gone well in an undo.
func undoTroubles(j *journal.Undo) (all []string) {
	if len(j.Returned) > 0 {
		all = append(all, "updated again, because a daemon failed with the old version: "+natural.List(j.Returned, patch.Few))
	}
	if j.Declined != "" && len(j.Reverted)+len(j.Forward) > 0 {
		all = append(all, "the undo could not go on: "+j.Declined)
	} else if j.Declined != "" {
		all = append(all, "no package was undone: "+j.Declined)
	}
	if j.Result == model.UndoFailed {
		all = append(all, "the undo has failed: "+step.Detailed{Cause: j.Failure, Remedy: j.Remedy}.Reason())
	}
	return all
}

// undoWork describes what an undo has left on the host.
func (t *turn) undoWork(j *journal.Undo) []string {
	all := slices.Concat(patch.RevertNotes(t.work, patch.Few), patch.StayNotes(t.work.Undo.Stays))
	if j.Result != model.Undone {
		return all
	}
	if stay := without(system.NamesOf(patch.Undoable(t.work)), j.Reverted); len(stay) > 0 && !t.order.Undo {
		all = append(all, "still updated: "+patch.NamedOrCounted(stay))
	}
	all = append(all, "the host is healthy again")
	if len(t.work.Warnings) > 0 {
		all = append(all, "warning: "+natural.List(t.work.Warnings, 3))
	}
	return all
}
