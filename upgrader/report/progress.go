package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// States of one migration, or of all migrations of an upgrade.
const (
	dataNone      = "none"
	dataWaiting   = "waiting"
	DataRunning   = "running"
	dataPaused    = "paused"
	dataFailed    = "failed"
	dataDone      = "done"
	dataCompleted = "completed"
)

// WithData returns the upgrade whose migrations to report. That is up, which may be nil, unless the release
// has pending migrations and up has not started.
func WithData(p ledger.Picture, up *model.Upgrade) *model.Upgrade {
	begun := up != nil && up.Phase != model.PhaseStaged
	if begun || p.Release == nil || up != nil && len(rollout.Unfinished(p.Release, model.MigrationPhases()...)) == 0 {
		return up
	}
	return p.Release
}

func noMigrations(up *model.Upgrade) model.MigrationReport {
	r := model.MigrationReport{State: dataNone, What: "there is no upgrade on record", Migrations: []model.MigrationProgress{},
		MigrationCount: model.MigrationCount{Percent: 100}}
	if up != nil {
		r.Version, r.Mode, r.What = up.Archive.Version, modeOf(up), runName(up)+" brings no migrations"
	}
	return r
}

func modeOf(up *model.Upgrade) string {
	return cmp.Or(up.Options.Mode, model.ModeComplete)
}

// Migrations reports the progress of an upgrade's migrations, based on its record and the jobs.
func Migrations(c model.Cluster, up *model.Upgrade, all []model.Job) model.MigrationReport {
	if up == nil || len(up.Archive.Migrations) == 0 {
		return noMigrations(up)
	}
	r := model.MigrationReport{Version: up.Archive.Version, Mode: modeOf(up), Migrations: []model.MigrationProgress{}}
	var due []model.MigrationProgress
	for _, m := range up.Archive.Migrations {
		one := progressOf(up, m, jobOf(up, m.Name, all))
		r.Migrations = append(r.Migrations, one)
		if rollout.IsDeferred(up, m.Name) {
			continue
		}
		if up.Completed || rollout.OnlyMigrates(up) || precedesCompletion(m.Phase) {
			due = append(due, one)
		}
	}
	r.MigrationCount = sumOf(weighed(up, due))
	r.State = stateOf(up, due)
	if what, state := outageProgress(up, r.Migrations); state != "" {
		r.State, r.What = state, what
		return r
	}
	r.What = describeState(up, r, all, StartCommand(c, up.Archive))
	if r.State == dataWaiting && isRolledBack(up) {
		r.MigrationCount = model.MigrationCount{ETA: -1} // a rollback discards the progress
	}
	return r
}

func precedesCompletion(p model.MigrationPhase) bool {
	return p == model.Expand || p == model.Offline || p == model.Migrate
}

// jobOf returns the last job of a migration, or nil.
func jobOf(up *model.Upgrade, name string, all []model.Job) *model.Job {
	for _, j := range slices.Backward(all) {
		if j.Action == name && j.Migration != nil && j.Migration.Upgrade == up.ID {
			return &j
		}
	}
	return nil
}

// progressOf returns the progress of one migration. It ignores the progress of a job that ended without
// success, since the next job starts over.
func progressOf(up *model.Upgrade, m model.Migration, j *model.Job) model.MigrationProgress {
	one := model.MigrationProgress{Name: m.Name, Phase: m.Phase, State: dataWaiting, MigrationCount: model.MigrationCount{ETA: -1}}
	if j != nil {
		one.Job, one.Attempts, one.Error = j.ID, j.Attempts, j.Error
	}
	switch {
	case rollout.Undoing(j):
		one.State = stateOfJob(up, j)
		one.MigrationCount = countOf(j, one.State)
	case rollout.IsMigrated(up, m.Name):
		one.State, one.Error = dataDone, ""
		one.Percent, one.ETA = 100, 0
		if j != nil {
			one.Done, one.Total = j.Done, j.Total
		}
	case up.Rollback != "": // the rollback ends a running or failed job
		one.Error = ""
	case j != nil && !j.State.Over():
		one.State = stateOfJob(up, j)
		one.MigrationCount = countOf(j, one.State)
	case rollout.GivenUp(up):
		one.State, one.Error = dataFailed, fmt.Sprintf("the final check found unmigrated data %d times", up.Again)
	default:
		one.Error = ""
	}
	return one
}

func stateOfJob(up *model.Upgrade, j *model.Job) string {
	switch {
	case j.State == model.JobFailed, rollout.Stalled(j):
		return dataFailed
	case j.Migration.Paused != "", up.Paused != nil && j.OfService() == nil:
		return dataPaused
	case j.State == model.JobRunning:
		return DataRunning
	}
	return dataWaiting
}

// countOf returns the progress and rate of an unfinished job, capped at 99 percent.
func countOf(j *model.Job, state string) model.MigrationCount {
	c := model.MigrationCount{Done: j.Done, Total: j.Total, Percent: min(percentOf(j.Done, j.Total), 99), ETA: -1}
	if state != DataRunning {
		return c
	}
	if c.Rate = rateOf(j); c.Rate > 0 && j.Total > 0 {
		c.ETA = int64(math.Ceil(float64(j.Total-j.Done) / c.Rate))
	}
	return c
}

// rateOf returns a job's recent rate in items per second, or 0 if it is unknown. It measures from the first
// checkpoint, to exclude the startup time.
func rateOf(j *model.Job) float64 {
	from := model.Reached{At: j.Migration.Began, Done: j.Migration.From} // used if there is no checkpoint yet
	if len(j.Migration.Recent) > 0 {
		from = j.Migration.Recent[0]
	}
	took, _ := timetext.Between(from.At, j.Migration.Told)
	if took <= 0 || j.Done <= from.Done {
		return 0
	}
	return float64(j.Done-from.Done) / took.Seconds()
}

// percentOf returns done as a percentage of total, rounded down, or 0 if total is unknown.
func percentOf(done, total int64) int {
	if total <= 0 {
		return 0
	}
	return int(done * 100 / total)
}

// weighed returns the migrations that count for the percentage. A service's manifest may list many that are skipped, or
// that report no figure, so those do not count once they are done.
func weighed(up *model.Upgrade, due []model.MigrationProgress) (all []model.MigrationProgress) {
	for _, m := range due {
		if !up.OfServices() || m.State != dataDone || m.Total > 0 {
			all = append(all, m)
		}
	}
	return all
}

// sumOf combines the progress of several migrations. They run in sequence and report their totals only when
// they start, so each has the same weight.
func sumOf(all []model.MigrationProgress) model.MigrationCount {
	if len(all) == 0 {
		return model.MigrationCount{Percent: 100}
	}
	sum, known := model.MigrationCount{}, true
	for _, one := range all {
		sum.Done, sum.Total = sum.Done+one.Done, sum.Total+one.Total
		sum.Percent += one.Percent
		sum.Rate += one.Rate // only one runs at a time
		known = known && (one.Total > 0 || one.State == dataDone)
	}
	sum.Percent /= len(all)
	switch {
	case !known:
		sum.Total, sum.ETA = 0, -1
	case sum.Percent == 100:
		sum.ETA = 0
	case sum.Rate == 0:
		sum.ETA = -1
	default:
		sum.ETA = etaOf(all, sum.Rate)
	}
	return sum
}

func etaOf(all []model.MigrationProgress, rate float64) int64 {
	left := int64(0)
	for _, one := range all {
		if one.State != dataDone {
			left += one.Total - one.Done
		}
	}
	return int64(math.Ceil(float64(left) / rate))
}

// isRolledBack reports whether an upgrade is being rolled back, or has been.
func isRolledBack(up *model.Upgrade) bool { return up.Phase == model.PhaseReverting || up.Back != "" }

// stateOf returns the overall state of the due migrations, which is the worst of their states.
func stateOf(up *model.Upgrade, due []model.MigrationProgress) string {
	unstarted := up.Phase == model.PhaseStaged && !rollout.OnlyMigrates(up)
	if unstarted || isRolledBack(up) {
		return dataWaiting
	}
	for _, state := range []string{dataFailed, dataPaused, DataRunning, dataWaiting} {
		if slices.ContainsFunc(due, func(m model.MigrationProgress) bool { return m.State == state }) {
			return state
		}
	}
	switch {
	case up.Completed:
		return dataCompleted
	case up.Rollback != "":
		return dataWaiting
	}
	return dataDone
}

// describeState describes the state in one sentence, with a remedy. start is the command that starts the upgrade.
func describeState(up *model.Upgrade, r model.MigrationReport, all []model.Job, start string) string {
	switch {
	case rollout.OnlyMigrates(up) && up.Job == "":
		return MissedMigrationsText(up) + ": " + MissedMigrationsRemedy(up)
	case up.Phase == model.PhaseStaged && up.Job == "":
		return fmt.Sprintf("the upgrade to %s has not started: `%s`", r.Version, start)
	case isRolledBack(up):
		return rolledBackText(up)
	case len(up.Deferred) > 0 && (r.State == dataCompleted || r.State == dataDone):
		return fmt.Sprintf("%s is left to a later upgrade, because a host of its cluster lacks %s: see `theseus status`",
			strings.Join(up.Deferred, ", "), r.Version)
	case r.State == dataCompleted:
		return fmt.Sprintf("the upgrade to %s is completed, and its data is migrated", r.Version)
	case r.State == dataDone:
		return doneText(up)
	}
	i := slices.IndexFunc(r.Migrations, func(m model.MigrationProgress) bool { return m.State == r.State })
	if i < 0 {
		return beingRolledBack(up) // the migrations are done, and a rollback was requested
	}
	m := r.Migrations[i]
	switch r.State {
	case dataFailed:
		if j := jobOf(up, m.Name, all); rollout.Stalled(j) {
			return stalledText(j)
		}
		return failedText(up, m, start)
	case dataPaused:
		return pausedText(up, jobOf(up, m.Name, all))
	case DataRunning:
		return runningText(m, jobOf(up, m.Name, all))
	}
	return waitingText(up, m, start)
}

func rolledBackText(up *model.Upgrade) string {
	return fmt.Sprintf("the upgrade to %s was rolled back, and its migrations ended: %s", up.Archive.Version, dataAfterRollback(up))
}

// migrationHasBegun reports whether the last try of a run may have changed data. The stages of an outage are lines about
// migrations too, although it may end before its first one.
func migrationHasBegun(up *model.Upgrade) bool {
	mentioned := len(lastRun(up, KindMigration)) > 0
	o := up.Outage
	if o == nil || o.Stage == model.OutageUpgraded || len(up.Archive.MigrationsOf(model.Expand)) > 0 {
		return mentioned
	}
	converted := o.Converted() || len(o.Undone) > 0
	return mentioned && converted
}

func beingRolledBack(up *model.Upgrade) string {
	return fmt.Sprintf("the upgrade to %s is being rolled back, asked by %s", up.Archive.Version, up.Rollback)
}

func doneText(up *model.Upgrade) string {
	text := "all data that must be migrated before completion is migrated; "
	switch {
	case up.Phase != model.PhaseFinished:
		return text + "the upgrade continues automatically"
	case up.Options.Mode == model.ModeBackground && up.OfServices():
		return text + "the completion waits for an operator: " + quoted(up, "complete")
	case up.Options.Mode == model.ModeBackground:
		return text + "the final check and the completion wait for an operator: " + quoted(up, "complete")
	case up.Options.Hold:
		return text + "completion is on hold: " + quoted(up, "complete")
	case rollout.Soaking(up):
		return text + "the upgrade soaks until " + SoaksUntil(up) + ", and then completes automatically"
	}
	return text + "the upgrade completes automatically when every member runs " + up.Archive.Version
}

func failedText(up *model.Upgrade, m model.MigrationProgress, start string) string {
	retry := fmt.Sprintf("`theseus jobs run %s` resumes it from its checkpoint", m.Name)
	switch {
	case up.Phase == model.PhaseFailed:
		retry = "`" + start + "`"
	case rollout.GivenUp(up), up.OfServices():
		retry = fmt.Sprintf("`theseus jobs run %s`", m.Name)
	}
	return fmt.Sprintf("%s has failed and waits for an operator (%s): fix the cause, then %s", m.Name, m.Error, retry)
}

func stalledText(j *model.Job) string {
	return fmt.Sprintf("%s is paused by %s, and other writes are accepted again: `theseus jobs log %s` shows its log, and `theseus jobs resume %s` restarts it from its last checkpoint",
		j.Action, j.Migration.Paused, j.ID, j.ID)
}

func pausedText(up *model.Upgrade, j *model.Job) string {
	if by := j.Migration.Paused; by != "" {
		return fmt.Sprintf("%s pauses at its next checkpoint, as %s requested: `theseus jobs resume %s`", j.Action, by, j.ID)
	}
	return fmt.Sprintf("%s pauses at its next checkpoint, because the upgrade is paused by %s: %s", j.Action, up.Paused.By, quoted(up, "resume"))
}

func runningText(m model.MigrationProgress, j *model.Job) string {
	text := fmt.Sprintf("%s is running: %s", m.Name, formatProgress(m))
	if j.Migration.Undo {
		text = fmt.Sprintf("%s undoes its migration, for the rollback: %s", m.Name, formatProgress(m))
	}
	if j.Migration.Holds {
		text += "; other writes are refused until it is done, reads are served"
	}
	if m.Attempts > 0 {
		text += fmt.Sprintf("; failed attempts: %d", m.Attempts)
	}
	if m.Attempts > 0 && m.Error != "" {
		text += ", the last one: " + m.Error
	}
	return text
}

func waitingText(up *model.Upgrade, m model.MigrationProgress, start string) string {
	switch {
	case m.Error != "" && up.OfServices():
		return fmt.Sprintf("%s failed (%s) and is retried automatically, up to %d attempts; `theseus jobs log %s`",
			m.Name, m.Error, model.JobTries, m.Job)
	case m.Error != "":
		return fmt.Sprintf("%s failed (%s) and is retried automatically from its checkpoint, up to %d attempts; `theseus jobs log %s`", m.Name, m.Error, model.JobTries, m.Job)
	case up.Rollback != "":
		return beingRolledBack(up)
	case up.Phase == model.PhaseFailed:
		return fmt.Sprintf("the upgrade to %s has failed: the migration continues when the upgrade is started again: `%s`", up.Archive.Version, start)
	case up.Paused != nil: // the job does not exist yet
		return fmt.Sprintf("the upgrade is paused by %s: %s", up.Paused.By, quoted(up, "resume"))
	case precedesCompletion(m.Phase):
		return fmt.Sprintf("%s runs automatically %s", m.Name, Ripeness(m.Phase))
	}
	return m.Name + " runs automatically, next"
}

// formatProgress formats a migration's progress.
func formatProgress(m model.MigrationProgress) string {
	if m.Total == 0 {
		return "it has not reported its total"
	}
	text := fmt.Sprintf("%d of %d items, %d %%", m.Done, m.Total, m.Percent)
	if m.ETA >= 0 {
		text += fmt.Sprintf(", about %s left", timetext.Span(time.Duration(m.ETA)*time.Second))
	}
	return text
}

// Unmigrated lists the pending migrations of these phases, with their progress.
func Unmigrated(r model.MigrationReport, phases ...model.MigrationPhase) string {
	var list []string
	for _, m := range r.Migrations {
		if m.State != dataDone && slices.Contains(phases, m.Phase) {
			list = append(list, fmt.Sprintf("%s (%s, %d %%)", m.Name, m.State, m.Percent))
		}
	}
	return strings.Join(list, ", ")
}

// Ripeness says when the migrations of a phase run.
func Ripeness(p model.MigrationPhase) string {
	switch p {
	case model.Expand:
		return "before the first member is upgraded"
	case model.Offline:
		return "when all instances of the service have stopped"
	case model.Migrate:
		return "when every member runs the new version"
	}
	return "after the completion"
}
