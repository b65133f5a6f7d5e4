package rollout

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestLeftover_ContractMigration(t *testing.T) {
	completed := sample.Bringing(model.PhaseFinished, sample.Form, sample.Index)
	completed.Completed = true
	checked := sample.Bringing(model.PhaseFinished, sample.Form, sample.Index)
	checked.Completed, checked.Again = true, Attempts
	tidied := sample.Bringing(model.PhaseFinished, sample.Form, sample.Index, sample.Tidy)
	tidied.Completed = true
	for name, one := range map[string]struct {
		before  *model.Upgrade
		next    model.Phase
		leading bool
		want    fsm.Op
	}{
		"next upgrade staged":                {completed, model.PhaseStaged, true, fsm.OpJobMigrate},
		"next upgrade staged, on a follower": {completed, model.PhaseStaged, false, ""},
		"next upgrade started":               {completed, model.PhaseChecking, true, ""},
		"final check failed repeatedly":      {checked, model.PhaseStaged, true, fsm.OpJobMigrate},
		"contract migration done":            {tidied, model.PhaseStaged, true, ""},
		"previous upgrade not completed":     {sample.Bringing(model.PhaseFinished, sample.Form, sample.Index), model.PhaseStaged, true, ""},
	} {
		if a := Leftover(one.before, one.next, Observed{Leading: one.leading}); a.Op != one.want {
			t.Errorf("%s: %+v", name, a)
		}
	}
}

// migrates adds one migration for each phase, named after the phase.
func migrates(phases ...model.MigrationPhase) edit {
	return func(c *scene) {
		for _, p := range phases {
			c.u.Archive.Migrations = append(c.u.Archive.Migrations, model.Migration{Name: string(p), Phase: p})
		}
	}
}

func hasJob(state model.JobState, m *model.JobMigration) edit {
	return func(c *scene) {
		c.u.Job, c.s.Job = "j", &model.Job{ID: "j", Action: "migrate", State: state, Migration: m}
	}
}

func TestNext_Migrations(t *testing.T) {
	expand := with(isChecking, migrates(model.Expand))
	verified := with(areVerified("n1", "n2", "n3"), migrates(model.Migrate))
	migrating, finished := with(verified, inPhase(model.PhaseMigrating)), with(verified, inPhase(model.PhaseFinished))
	migrated := func(c *scene) { c.u.Migrated = []string{"migrate"} }
	behind := func(c *scene) { c.s.Members["n4"] = model.Member{} }
	running := hasJob(model.JobRunning, nil)
	checkCases(t, asIs, decision, cases[string]{
		"expand follows the backup":       {with(expand, noBackup), "job.migrate expand holds=false gentle=false"},
		"expand waits for the checks":     {with(expand, noBackup, unchecked("n3")), ""},
		"expand runs":                     {with(expand, noBackup, running), ""},
		"expand has failed":               {with(expand, noBackup, hasJob(model.JobFailed, nil)), "upgrade.move failed"},
		"expand is paused":                {with(expand, noBackup, isPaused), ""},
		"migrate follows verification":    {verified, "upgrade.move migrating"},
		"a background run finishes first": {with(verified, inBackground), "upgrade.move finished"},
		"an excluded member defers it":    {with(migrates(model.Migrate), areVerified("n1", "n2"), atStep(model.StepExcluded, "n3")), "upgrade.move finished"},
		"not while a member is behind":    {with(finished, behind), ""},
		"it blocks writes":                {migrating, "job.migrate migrate holds=true gentle=false"},
		"in the background it is gentle":  {with(finished, inBackground), "job.migrate migrate holds=false gentle=true"},
		"repeated too often":              {with(migrating, func(c *scene) { c.u.Again = Attempts }), ""},
		"its job has not ended":           {with(migrating, migrated, running), ""},
		"it is done":                      {with(migrating, migrated), "upgrade.move finished"},
		"a member falls behind":           {with(migrating, behind), "upgrade.move finished"},
		"a running job ends first":        {with(migrating, behind, running), ""},
		"completion checks the data":      {with(finished, migrated), string(Complete)},
	})
}

func TestFailure_ExpandMayHaveChangedData(t *testing.T) {
	claimsNoChange := func(c *scene) bool { return strings.Contains(Look(c.u, c.s).failure(), "nothing was changed") }
	checkCases(t, with(isChecking, migrates(model.Expand)), claimsNoChange, cases[bool]{
		"it has not begun": {asIs, true},
		"it has failed":    {hasJob(model.JobFailed, nil), false},
	})
}

func TestNeedsBackup_PatchWithMigration(t *testing.T) {
	patch := func(c *scene) {
		c.u.From, c.u.Archive.Version, c.u.BackupRun, c.u.Options.Backup = "1.1.0", "1.1.1", 0, ""
	}
	checkCases(t, with(isChecking, patch), func(c *scene) bool { return NeedsBackup(c.u) }, cases[bool]{
		"a task":      {migrates(model.Task), false},
		"a migration": {migrates(model.Migrate), true},
	})
}

func TestNext_UndoBeforeRollback(t *testing.T) {
	const undone = "job.undo migrate holds=true gentle=false"
	moved := func(c *scene) { c.u.Moved = []string{"migrate"} }
	checkCases(t, with(isFinished, migrates(model.Migrate), moved, rollbackAsked), decision, cases[string]{
		"due":                      {asIs, undone},
		"in the background":        {inBackground, "job.undo migrate holds=false gentle=true"},
		"paused":                   {isPaused, ""},
		"the migration still runs": {hasJob(model.JobRunning, &model.JobMigration{}), undone},
		"the undo runs":            {hasJob(model.JobRunning, &model.JobMigration{Undo: true}), ""},
		"the undo has failed":      {hasJob(model.JobFailed, &model.JobMigration{Undo: true}), ""},
	})
}

func TestMigrationNow_OnlyInItsPhase(t *testing.T) {
	allowed := func(c *scene) (names string) {
		for _, m := range c.u.Archive.Migrations {
			if job, ok := MigrationNow(c.u, c.s, m.Name); ok {
				names += job.Action
			}
		}
		return names
	}
	checkCases(t, with(isFinished, migrates(model.Expand, model.Migrate, model.Contract)), allowed, cases[string]{
		"verifying": {inPhase(model.PhaseVerifying), ""},
		"finished":  {asIs, "migrate"},
		"completed": {isCompleted, "contract"},
		"paused":    {with(isCompleted, isPaused), ""},
	})
}

func TestOwes_PendingMigrations(t *testing.T) {
	checkCases(t, isFinished, func(c *scene) bool { return Owes(c.u) }, cases[bool]{
		"expand":              {migrates(model.Expand), true},
		"migrate":             {migrates(model.Migrate), true},
		"migrate, completed":  {with(migrates(model.Migrate), isCompleted), false},
		"contract":            {migrates(model.Contract), false},
		"contract, completed": {with(migrates(model.Contract), isCompleted), true},
	})
}
