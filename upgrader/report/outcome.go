package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// outcomeOf returns an upgrade's outcome, or "" while it is in progress.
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

// finalOf returns one line that says how an upgrade ended. For a finished upgrade it reflects the current
// state, since excluded members catch up later.
func finalOf(up *model.Upgrade, members map[string]model.Member) string {
	if up.Phase != model.PhaseFinished {
		return WithRollbackCause(up.Final, up)
	}
	var behind []string
	for _, row := range up.Members {
		if !rollout.Finished(row) {
			behind = append(behind, cmp.Or(members[row.ID].Name, row.ID))
		}
	}
	if kind.Of(up).HasPasses { // a host has one row per service
		behind = slices.Compact(natural.Sorted(behind))
	}
	return kind.Of(up).Finished(up, members, slices.Concat(behind, rollout.Unselected(up), rollout.Unadopted(up)))
}

// finalNow is like finalOf for the upgrade on record. It also uses the hosts' reports: since its turn, an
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

func resultOf(up *model.Upgrade) *model.RunResult {
	return cmp.Or(up.Result, &model.RunResult{})
}

// failureBeforeRollback returns the failure that has preceded a run's rollback, or "".
func failureBeforeRollback(up *model.Upgrade) string {
	switch {
	case up.Result != nil:
		return up.Result.Cause
	case up.Back == "":
		return ""
	}
	return legacy.RollbackCause(up.Transcript) // it has begun before protocol level 13
}

// WithRollbackCause adds the cause of an automatic rollback that has ended to a text about it.
func WithRollbackCause(text string, up *model.Upgrade) string {
	cause := failureBeforeRollback(up)
	switch {
	case up.Back == "", up.Asked != "", strings.Contains(text, cause):
		return text
	case up.Back == model.BackFailed:
		return text + "; cause of the rollback: " + cause
	}
	return text + "; cause: " + cause
}

// failedMigration returns the migration whose failure a run has not got over, or nil.
func failedMigration(up *model.Upgrade) *model.FailedMigration {
	if up.Result == nil || up.Result.Migration == nil || slices.Contains(up.Migrated, up.Result.Migration.Name) {
		return nil
	}
	return up.Result.Migration
}

// askedBy returns the user who requested an upgrade's rollback or stop. It returns "" if the upgrade failed
// or the rollback was automatic.
func askedBy(up *model.Upgrade) string { return cmp.Or(up.Rollback, up.Asked) }

// rollbackText says that an upgrade is being rolled back, and by whom.
func rollbackText(up *model.Upgrade) string {
	text := "rolling back to " + service.Origin(up)
	if by := askedBy(up); by != "" {
		text += ", asked by " + by
	}
	return text + ": "
}

// rollbackPercent returns a rollback's progress in percent. It counts only the members that must be reverted.
func rollbackPercent(up *model.Upgrade) int {
	finished, all := 0, 0
	for _, row := range up.Members {
		went := row.Attempt > row.Before
		switch {
		case row.Step == model.StepReverted && went:
			finished++
			all++
		case rollout.Included(row) && row.Step != model.StepReverted:
			all++
		}
	}
	return 100 * finished / max(1, all)
}
