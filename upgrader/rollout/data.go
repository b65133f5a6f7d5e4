package rollout

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/fsm"
)

// This file decides when a package's migrations run. Only one runs at a time.

// leftoverPhases returns the table rows for the previous upgrade's remaining migrations. The rows are
// selected by the phase of the next upgrade: once the next upgrade has started, those migrations no longer
// run.
func leftoverPhases() []phaseRow {
	return []phaseRow{
		{in(model.PhaseStaged), leader, "the previous upgrade is completed, and its contract migration or task is due", contractDue, migration, ""},
	}
}

// nextMigration returns the first pending migration of these phases, or "" if none may start now.
func (v Situation) nextMigration(phases ...model.MigrationPhase) string {
	if Called(v) || v.turn != nil || v.U.Job != "" || GivenUp(v.U) {
		return ""
	}
	if left := Unfinished(v.U, phases...); len(left) > 0 {
		return left[0]
	}
	return ""
}

// GivenUp reports whether the final check has found unmigrated data so often that migrations wait for an
// operator. It is false for a completed upgrade, because completion implies that the check passed.
func GivenUp(u *model.Upgrade) bool { return u.Again >= Attempts && !u.Completed }

// due returns the migration to run now, or "".
func (v Situation) due() string {
	switch {
	case v.U.Phase == model.PhaseChecking:
		return v.nextMigration(model.Expand)
	case v.U.Completed:
		return v.nextMigration(model.Contract, model.Task)
	}
	return v.nextMigration(model.Expand, model.Migrate)
}

func expandDue(v Situation) bool {
	unasked := AsksData(v.whole) && v.U.DataCheck == nil
	return allChecked(v) && !unasked && !needsBackup(v) && v.due() != ""
}

func migrateDue(v Situation) bool { return !v.U.Completed && v.allAtTargetAndIdle() && v.due() != "" }

// contractDue reports whether a migration after the completion may begin. A late member of Theseus catches up before
// it serves, but a late host goes on serving a service's old version.
func contractDue(v Situation) bool {
	return v.U.Completed && v.due() != "" && (v.kind().MovesCluster || v.allAtTarget())
}

// expandFailed reports whether an expand migration failed. No member needs a revert then: only data has
// changed, and the previous version can still use that data.
func expandFailed(v Situation) bool {
	return v.U.Phase == model.PhaseChecking && v.Job != nil && v.Job.State == model.JobFailed
}

// mustMigrateFirst reports whether data must be migrated before the upgrade finishes. If a member is
// excluded, migration waits until that member has caught up.
func mustMigrateFirst(v Situation) bool {
	return allVerified(v) && v.allAtTarget() && v.U.Options.Mode != model.ModeBackground && len(Unfinished(v.U, model.Migrate)) > 0
}

// migrationDeferred reports whether the next migration must wait for a member that no longer runs the target. Only
// a finished upgrade grants that member another turn.
func migrationDeferred(v Situation) bool { return v.due() != "" && !v.allAtTarget() }

func allMigrated(v Situation) bool {
	return v.turn == nil && v.U.Job == "" && len(Unfinished(v.U, model.Expand, model.Migrate)) == 0
}

// completableData reports whether the upgrade may complete after a final check of its migrated
// data. A service's migration has had its check in its own job.
func completableData(v Situation) bool {
	migrates := func(m model.Migration) bool { return m.Phase == model.Migrate }
	return v.kind().MovesCluster && slices.ContainsFunc(v.U.Archive.Migrations, migrates) && completable(v)
}

// mayRunMigration reports whether a migration may run now, even if it has run before.
func (v Situation) mayRunMigration(m model.Migration) bool {
	if Called(v) || v.turn != nil {
		return false
	}
	if m.Service != "" {
		return v.mayRepeatOnHosts(m)
	}
	if OnlyMigrates(v.U) { // in order: a contract migration removes the form that an earlier one reads
		left := Unfinished(v.U, model.MigrationPhases()...)
		return len(left) > 0 && left[0] == m.Name
	}
	switch m.Phase {
	case model.Migrate:
		return !v.U.Completed && v.U.Phase == model.PhaseFinished && v.allAtTargetAndIdle()
	case model.Contract, model.Task:
		return v.U.Completed
	}
	return false
}

// migration creates the job for the migration that is due.
func migration(v Situation) Action {
	return Action{Op: fsm.OpJobMigrate, Body: v.job(v.due())}
}

// job returns the command body that creates a migration's job.
func (v Situation) job(name string) fsm.JobMigrate {
	m := v.U.Archive.Migration(name)
	if m.Service != "" {
		return v.serviceJob(*m)
	}
	background := v.U.Options.Mode == model.ModeBackground
	// After a missed migration the cluster already serves both forms, so the writes can go on.
	holds := m.Phase == model.Migrate && !background && !OnlyMigrates(v.U)
	return fsm.JobMigrate{
		Upgrade: v.U.ID, Action: name, By: ByItself, Reason: "the upgrade to " + v.U.Archive.Version,
		Holds: holds, Gentle: background, Rate: v.U.Options.Throttle,
		Note: fmt.Sprintf("%s: begins, phase %s", name, m.Phase)}
}

// OnlyMigrates reports whether u is a package older than the cluster, staged for migrations that the data has missed.
// It cannot be started: an operator runs each migration as a job.
func OnlyMigrates(u *model.Upgrade) bool {
	own := len(u.Archive.Migrations) > 0 && !u.OfServices()
	return own && u.Phase == model.PhaseStaged && release.Older(u.Archive.Version, u.From)
}

// ConvertsData reports whether an upgrade has a migration other than a task.
func ConvertsData(u *model.Upgrade) bool {
	return slices.ContainsFunc(u.Archive.Migrations, func(m model.Migration) bool { return m.Phase != model.Task })
}

// Unsettled reports whether a finished, uncompleted upgrade has expand or migrate migrations, which leave its
// data between two versions until the completion.
func Unsettled(u *model.Upgrade) bool {
	return u.Phase == model.PhaseFinished && !u.Completed && slices.ContainsFunc(u.Archive.Migrations, func(m model.Migration) bool {
		return m.Phase == model.Expand || m.Phase == model.Migrate
	})
}

// Owes reports whether one of the upgrade's migrations may still have to run.
func Owes(u *model.Upgrade) bool {
	return Unsettled(u) || u.Completed && len(Unfinished(u, model.Contract, model.Task)) > 0
}

// IsMigrated reports whether a migration is done.
func IsMigrated(u *model.Upgrade, name string) bool { return slices.Contains(u.Migrated, name) }

func hasPhase(m model.Migration, phases []model.MigrationPhase) bool {
	return slices.Contains(phases, m.Phase)
}

// Unfinished returns the names of the upgrade's pending migrations in these phases.
func Unfinished(up *model.Upgrade, phases ...model.MigrationPhase) (names []string) {
	for _, m := range up.Archive.Migrations {
		if hasPhase(m, phases) && !IsMigrated(up, m.Name) && !IsDeferred(up, m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}
