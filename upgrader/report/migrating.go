package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// migrationWait fills in w for an upgrade that waits for a migration.
//
// The job on record is only the latest one, so the names come from the phases that are due. Expand and migrate run before
// the completion, while a rollback is still a way out. Contract and task run after it, and then none may be offered.
func migrationWait(p ledger.Picture, up *model.Upgrade, w *view.WaitingFor) {
	names, back := rollout.Unfinished(up, model.Expand, model.Migrate), []choice{kind.ChoicesOf(up).Rollback}
	if up.Completed {
		names, back = rollout.Unfinished(up, model.Contract, model.Task), nil
	}
	if p.JobOf(up).OfService() != nil && !slices.Contains(names, p.JobOf(up).Action) { // an operator repeats an earlier phase
		names = slices.Insert(names, 0, p.JobOf(up).Action)
	}
	if rollout.OnlyMigrates(up) {
		names, back = rollout.Unfinished(up, model.MigrationPhases()...), nil
	}
	choices := func(all ...choice) []choice { return append(all, back...) }
	w.Await("", DataText(p, up, names))
	if rollout.HoldsWrites(up, p.JobOf(up)) {
		w.Until, w.Then = stallsAt(up, p.JobOf(up)), "the migration is paused if it has made no progress, and other writes are accepted again"
		w.Timeout = true
	}
	// A job that has failed, stalled or been paused does not go on by itself, so each of those waits for an operator.
	switch j := p.JobOf(up); {
	case j.OfService() != nil && j.State == model.JobFailed:
		w.For = view.Operator
		w.Since = j.Ended
		w.Options = choices(chooseLog(j.ID), offer("theseus jobs run "+j.Action, "run it again"))
	case j.OfService() != nil:
		attemptWait(p, up, w, back)
	case j != nil && j.State == model.JobFailed:
		w.For = view.Operator
		w.Since = j.Ended
		w.Options = choices(chooseLog(j.ID), chooseRetry(j))
	case rollout.Stalled(j):
		w.Subject += "; other writes are accepted again"
		w.For = view.Operator
		w.Since = pausedAt(j, w.Since)
		w.Options = choices(chooseLog(j.ID), offer("theseus jobs resume "+j.ID, "restarts it from its last checkpoint"))
	case j != nil && j.Migration.Paused != "":
		w.For = view.Operator
		w.Since = pausedAt(j, w.Since)
		w.Options = choices(offer("theseus jobs resume "+j.ID, ""))
	case j != nil && up.Phase == model.PhaseFinished:
		w.Options = choices(spec.Wait, offer("theseus jobs pause "+j.ID, ""), offer("theseus jobs pace "+j.ID+" --rate N", ""))
	case j == nil && rollout.GivenUp(up) && len(names) > 0:
		w.Await(view.Operator, "the final check found unmigrated data several times: "+w.Subject)
		w.Options = choices(offer("theseus system upgrade history", ""), offer("theseus jobs run "+names[0], ""))
	}
}

func chooseRetry(j *model.Job) choice {
	return offer("theseus jobs run "+j.Action, "retries it from where it stopped")
}

// DataText describes the named pending migrations and their progress.
func DataText(p ledger.Picture, up *model.Upgrade, names []string) string {
	var all []string
	for _, name := range names {
		all = append(all, name+" "+jobText(p.JobOf(up), name))
	}
	return "the data: " + strings.Join(all, ", ")
}

func jobText(j *model.Job, name string) string {
	if j == nil || j.Action != name {
		return "has not run yet"
	}
	how := ""
	if j.Total > 0 {
		how = fmt.Sprintf(", %d of %d (%d %%)", j.Done, j.Total, j.Done*100/j.Total)
	}
	switch {
	case j.State == model.JobFailed && j.OfService() != nil:
		return fmt.Sprintf("has failed and waits for an operator%s: %s", how, j.Error)
	case j.State == model.JobFailed:
		return fmt.Sprintf("failed %d times and waits for an operator%s: %s", j.Failures, how, j.Error)
	case j.Migration.Paused != "":
		return "is paused by " + j.Migration.Paused + how
	case j.Failures > 0:
		return fmt.Sprintf("runs, attempt %d%s", j.Failures+1, how)
	}
	return "runs" + how
}

// pausedAt returns when a migration was paused, or fallback if that is unknown.
func pausedAt(j *model.Job, fallback string) string {
	return cmp.Or(j.Migration.PausedAt, legacy.PausedAt(j), fallback)
}

// stallsAt returns, for display, when a write-blocking job will be paused unless it makes progress.
func stallsAt(up *model.Upgrade, j *model.Job) string {
	last := j.Migration.Told
	if len(j.Log) > 0 { // use the last log line if it is newer, because the job may have been resumed since its last checkpoint
		stamp, _, _ := strings.Cut(j.Log[len(j.Log)-1], " ")
		last = max(last, stamp)
	}
	return stampAfter(last, rollout.StallOf(up, j.Action))
}

// undoWait describes the wait of a rollback while migrations are undone.
func undoWait(p ledger.Picture, up *model.Upgrade) *view.WaitingFor {
	j := p.JobOf(up)
	w := &view.WaitingFor{Since: up.Since}
	if !rollout.Undoing(j) {
		j = nil // ignore a forward migration, which the rollback is about to end
	}
	var names []string
	for _, name := range up.Moved {
		names = append(names, name+" "+jobText(j, name))
	}
	w.Subject = fmt.Sprintf("the data migrations to be undone, then every member is reverted (asked by %s): %s",
		up.Rollback, strings.Join(names, ", "))
	forward := offerOn(up, "cancel", "no rollback, and the data is migrated again")
	switch {
	case j == nil:
		w.Options = []choice{spec.Wait, forward}
	case j.State == model.JobFailed:
		w.For = view.Operator
		w.Since = j.Ended
		w.Options = []choice{chooseLog(j.ID), chooseRetry(j), forward}
	case j.Migration.Paused != "":
		w.For = view.Operator
		w.Since = pausedAt(j, w.Since)
		w.Options = []choice{chooseLog(j.ID), offer("theseus jobs resume "+j.ID, ""), forward}
	default:
		w.Options = []choice{spec.Wait, offer("theseus jobs pause "+j.ID, ""), forward}
	}
	if rollout.HoldsWrites(up, j) {
		w.Until, w.Then = stallsAt(up, j), "the migration is paused if it has made no progress, and other writes are accepted again"
		w.Timeout = true
	}
	if up.Paused != nil {
		w.Await(view.Operator, "paused by "+up.Paused.By+"; then for "+w.Whom("the operator"))
		w.Since = up.Paused.Since
		w.Options = []choice{offerOn(up, "resume", ""), forward}
	}
	return w
}
