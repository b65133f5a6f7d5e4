package service

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// This file says when the next package of a name needs no `unstage` or `complete` of the upgrade before it. Package fsm applies
// the log by these rules.

// Replaceable reports whether a run is an upgrade of services that has failed or was rolled back, and of which nothing is left
// on a host or still at work.
func Replaceable(up *model.Upgrade, members map[string]model.Member, data model.ServiceData) bool {
	if !kind.Ships(up.Archive) || up.Phase != model.PhaseFailed {
		return false
	}
	isLeft := func(row model.Progress) bool {
		unit := kind.UnitOf(up, row, members[row.ID])
		return row.Step == model.StepReverting || !unit.Released && unit.Image != row.Image
	}
	goesOn := up.Turn != nil || up.Rollback != "" || up.Schedule != nil || up.Outage.Active()
	return !goesOn && !data.Attempting(up.Archive) && !slices.ContainsFunc(up.Members, isLeft)
}

// Supersedable reports whether a run is an upgrade of services that only waits for the end of its soak, and whose completion
// would neither run a command nor end a way back for the data.
func Supersedable(up *model.Upgrade) bool {
	soaks := kind.Ships(up.Archive) && up.Phase == model.PhaseFinished && !up.Completed && up.Turn == nil && up.Rollback == ""
	waitsForOperator := up.Options.Hold || up.Options.Mode == model.ModeBackground
	touchesData := up.NoReturn != nil || up.Outage != nil || HasWork(up) || Unfinalized(up) != ""
	return soaks && !waitsForOperator && !touchesData && !slices.ContainsFunc(up.Members, lags)
}

func lags(row model.Progress) bool {
	return row.Step != model.StepDone && row.Step != model.StepSkipped
}

// ContractsNext reports whether a completed upgrade of services is about to begin a migration. The next package would take it off
// the record first, and leave that migration to an operator.
func ContractsNext(up *model.Upgrade) bool {
	return kind.Ships(up.Archive) && up.Completed && up.Job == "" && HasWork(up) && !slices.ContainsFunc(up.Members, lags)
}

// HasWork reports whether an upgrade has a migration that is at work, or has yet to run.
func HasWork(up *model.Upgrade) bool {
	return up.Job != "" || slices.ContainsFunc(up.Archive.Migrations, func(m model.Migration) bool {
		return !slices.Contains(up.Migrated, m.Name) && !slices.Contains(up.Deferred, m.Name)
	})
}

// Uncovered returns the rows of an earlier upgrade whose instances get no turn by the rows of a later one.
func Uncovered(earlier *model.Upgrade, later []model.Progress) []model.Progress {
	return slices.DeleteFunc(slices.Clone(earlier.Members), func(row model.Progress) bool {
		return slices.ContainsFunc(later, func(next model.Progress) bool {
			return next.Key() == row.Key() && next.Step != model.StepExcluded
		})
	})
}
