package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// outcomeOf is what an upgrade has come to; "" while it is on its way.
func outcomeOf(up *model.Upgrade) model.Outcome {
	switch {
	case up.Phase == model.PhaseFinished && up.Completed:
		return model.OutcomeCompleted
	case up.Rollback != "":
		return ""
	case rollout.Soaking(up):
		return model.OutcomeSoaking
	case up.Phase == model.PhaseFinished:
		return model.OutcomeHeld
	case up.Phase == model.PhaseFailed && up.Back == model.BackDone:
		return model.OutcomeRolledBack
	case up.Phase == model.PhaseFailed:
		return model.OutcomeFailed
	}
	return ""
}

// finalOf is the one line that says how an upgrade ended. Of one that has finished it is as
// of now: members that were left out follow later.
func finalOf(up *model.Upgrade, members map[string]model.Member) string {
	if up.Phase != model.PhaseFinished {
		return up.Final
	}
	var behind []string
	for _, row := range up.Members {
		if !rollout.Finished(row) {
			behind = append(behind, cmp.Or(members[row.ID].Name, row.ID))
		}
	}
	if kind.Of(up).HasPasses { // a host has a row in each
		behind = slices.Compact(slices.Sorted(slices.Values(behind)))
	}
	return kind.Of(up).Finished(up.Archive, append(behind, rollout.Unadopted(up)...))
}

// finalNow is finalOf for the upgrade on record. It also goes by the hosts' reports: since its turn, an
// instance may have been released or adopted again, or have become unhealthy.
func finalNow(up *model.Upgrade, members map[string]model.Member) string {
	if up.Phase != model.PhaseFinished || !kind.Of(up).HasPasses {
		return finalOf(up, members)
	}
	now := *up
	now.Members = slices.Clone(up.Members)
	var unhealthy []string
	for i, row := range up.Members {
		switch u := kind.UnitOf(up, row, members[row.ID]); {
		case !u.Arrived:
			now.Members[i].Step = model.StepWaiting
		case !u.Healthy:
			unhealthy = append(unhealthy, row.Service+" on "+members[row.ID].Name)
		}
	}
	if len(unhealthy) > 0 {
		return finalOf(&now, members) + "; not healthy now: " + strings.Join(unhealthy, ", ")
	}
	return finalOf(&now, members)
}

// askedBy is the person who asked for the rollback, or for the end, that an upgrade is
// at or has come to; "" is nobody: it failed, or the cluster decided it.
func askedBy(up *model.Upgrade) string { return cmp.Or(up.Rollback, up.Asked) }

// rollbackText says that an upgrade is being rolled back, and by whom.
func rollbackText(up *model.Upgrade) string {
	text := "rolling back to " + pass.Origin(up)
	if by := askedBy(up); by != "" {
		text += ", asked by " + by
	}
	return text + ": "
}

// rollbackPercent is how much of a rollback is behind an upgrade, in percent: of the members
// that have to be rolled back, not of all.
func rollbackPercent(up *model.Upgrade) int {
	through, all := 0, 0
	for _, row := range up.Members {
		went := row.Attempt > row.Before
		switch {
		case row.Step == model.StepReverted && went:
			through++
			all++
		case rollout.Included(row) && row.Step != model.StepReverted:
			all++
		}
	}
	return 100 * through / max(1, all)
}
