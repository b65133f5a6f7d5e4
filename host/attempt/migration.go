package attempt

import (
	"cmp"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// migration decides which commands an attempt runs, and what their exit codes mean.
type migration struct {
	manifest.Migration
	ownCheck   string        // the manifest's check command, or ""
	checkLimit time.Duration // of each check
}

// execute runs one command of a migration.
type execute func(name, line string, limit time.Duration) shell.Outcome

// migrate runs the migration between its two checks, and returns its end.
func (m migration) migrate(do execute) host.AttemptState {
	if m.Check == "" {
		return m.run(do)
	}
	before := m.ask(do)
	if before.failure == "" {
		return host.AttemptState{Skipped: true}
	}
	if !before.pending {
		end := failed("it was not run, because "+before.failure, before.exited)
		end.NotRun = true
		return end
	}
	return m.run(do)
}

// run is migrate without the first check.
func (m migration) run(do execute) host.AttemptState {
	ran := do("run", m.Run, cmp.Or(m.Deadline, model.DefaultMigrationDeadline))
	if ran.Failure != "" {
		return failed(ran.Failure, !ran.CutOff)
	}
	if m.Check == "" {
		return host.AttemptState{}
	}
	if after := m.ask(do); after.failure != "" {
		return failed("run succeeded, but then "+after.failure, after.exited)
	}
	return host.AttemptState{}
}

// undo is like migrate for the undo command. The check cannot tell the old form of the data from a half-converted one.
func (m migration) undo(do execute) host.AttemptState {
	ran := do("undo", m.Undo, cmp.Or(m.Deadline, model.DefaultMigrationDeadline))
	if ran.Failure != "" {
		return failed(ran.Failure, !ran.CutOff)
	}
	return host.AttemptState{}
}

func failed(reason string, retry bool) host.AttemptState {
	return host.AttemptState{Failure: &model.AttemptFailure{Reason: reason, Retry: retry}}
}
