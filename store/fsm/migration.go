package fsm

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// JobMigrate adds the job for one of an upgrade's pending migrations; MigrationJob returns its ID. Again
// reruns a finished migration.
type JobMigrate struct {
	Upgrade string `json:"upgrade"`
	Action  string `json:"action"` // the name of the migration
	By      string `json:"by"`
	Reason  string `json:"reason"`
	Again   bool   `json:"again"`
	Holds   bool   `json:"holds"`
	Gentle  bool   `json:"gentle"`
	Rate    int64  `json:"rate"`
	Note    string `json:"note"` // for the transcript of the upgrade

	// Phase is set only for a service's migration, like the fields below it. Without Service, no job is added.
	Phase    model.MigrationPhase `json:"phase,omitempty" level:"12"`
	Service  *model.ServiceJob    `json:"service,omitempty" level:"12"`
	Deferred *Deferral            `json:"deferred,omitempty" level:"12"`
	Past     bool                 `json:"past,omitempty" level:"12"` // the upgrade is no longer on record
}

// Deferral names the clusters in which a service's migration is left to a later upgrade.
type Deferral struct {
	Clusters []string `json:"clusters"`
}

// JobPace sets the speed of a migration job.
type JobPace struct {
	ID     string `json:"id"`
	Rate   int64  `json:"rate"`
	Paused string `json:"paused"`
	Note   string `json:"note"`
	// Stalled is true if the job is paused for lack of progress. It is ignored unless Paused changes.
	Stalled bool `json:"stalled,omitempty" level:"8"`
}

// JobWrite is a write by a job's runner. It is refused if the runner has been replaced (S29).
type JobWrite struct {
	ID    string          `json:"id"`
	Epoch int             `json:"epoch"`
	Op    Op              `json:"op"` // a command that changes profiles
	Body  json.RawMessage `json:"body"`
}

func (c JobWrite) carried() (Op, json.RawMessage, error) {
	if _, some := dataOps()[c.Op]; !some {
		return "", nil, notOfJob(c.Op)
	}
	return c.Op, c.Body, nil
}

func notOfJob(name Op) error {
	return fmt.Errorf("this version does not know that a job may write %q", name)
}

// UpgradeRemigrate marks finished migrations as pending again, because the final check found unmigrated data.
type UpgradeRemigrate struct {
	ID    string   `json:"id"`
	Names []string `json:"names"`
	Note  string   `json:"note"`
}

// keyHeld exists while a migration blocks other writes. It names the job.
var keyHeld = []byte("held")

func migrationOps() map[Op]op {
	return map[Op]op{
		OpJobMigrate:       with(migrateJob, JobMigrate{Upgrade: "sample"}),
		OpJobPace:          with(paceJob, JobPace{ID: "sample"}),
		OpJobWrite:         with(writeForJob, JobWrite{ID: "sample", Op: OpParamSet, Body: json.RawMessage("{}")}),
		OpUpgradeRemigrate: with(remigrate, UpgradeRemigrate{ID: "sample"}),
		OpJobUndo:          with(undoMigration, JobUndo{Upgrade: "sample"}).from(5),
	}
}

func migrateJob(e entry, c JobMigrate) error {
	if c.Phase != "" {
		return migrateService(e, c)
	}
	return changeUpgrade(e.about(model.LineMigration), c.Upgrade, c.Note, func(u *model.Upgrade) error {
		m, done := u.Archive.Migration(c.Action), slices.Contains(u.Migrated, c.Action)
		switch {
		case m == nil, m.Service != "", done && !c.Again, u.Job != "", u.Stop, u.Rollback != "":
			return ErrConflict
		}
		id := MigrationJob(c.Action, e.index)
		if err := makeJob(e, JobMake{ID: id, Action: c.Action, By: c.By, Reason: c.Reason}); errors.Is(err, ErrExists) {
			return ErrConflict
		} else if err != nil {
			return err
		}
		u.Job, u.Migrated = id, minus(u.Migrated, c.Action)
		if m.Undo {
			u.Moved = append(minus(u.Moved, c.Action), c.Action)
		}
		if err := recordUnfinished(e, u, c.Action); err != nil {
			return err
		}
		return changeJob(e, id, func(j *model.Job) error {
			j.Migration = &model.JobMigration{Upgrade: u.ID, Phase: m.Phase, Holds: c.Holds, Gentle: c.Gentle, Rate: c.Rate}
			return nil
		})
	})
}

// MigrationJob returns the ID of the job created by the command at index.
func MigrationJob(action string, index uint64) string { return fmt.Sprintf("%s-%d", action, index) }

func minus(names []string, name string) []string {
	rest := lists.Without(names, func(n string) bool { return n == name })
	if len(rest) == 0 {
		return nil // return nil, because an empty list becomes nil in a JSON round trip
	}
	return rest
}

func paceJob(e entry, c JobPace) error {
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	var paced model.Job
	err = changeJob(e, c.ID, func(j *model.Job) error {
		if j.Migration == nil || j.OfService() != nil || j.State.Over() {
			return ErrConflict
		}
		if c.Paused == "" {
			j.Migration.PausedAt = ""
		} else if c.Paused != j.Migration.Paused && b.typedState {
			j.Migration.PausedAt = e.at
		}
		if c.Paused != j.Migration.Paused {
			j.Migration.Stalled = c.Stalled
		}
		j.Migration.Rate, j.Migration.Paused, j.Migration.Recent = c.Rate, c.Paused, nil
		err := logJob(e, j, model.JobLineNote, c.Note)
		paced = *j
		return err
	})
	if err != nil {
		return err
	}
	return noteInTranscript(e, paced, c.Note)
}

// noteInTranscript copies a note about a migration into its upgrade's transcript.
func noteInTranscript(e entry, j model.Job, note string) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.transcribesJob || note == "" {
		return err
	}
	err = changeUpgrade(e.about(model.LineMigration), j.Migration.Upgrade, j.Action+": "+note, func(*model.Upgrade) error { return nil })
	if errors.Is(err, ErrConflict) {
		return nil // the upgrade is gone
	}
	return err
}

func writeForJob(e entry, c JobWrite) error {
	j, err := must[model.Job](e.tx, bucketJobs, []byte(c.ID))
	if errors.Is(err, ErrNotFound) {
		return ErrStale // the job has ended and was evicted
	}
	if err != nil {
		return err
	}
	if j.Epoch != c.Epoch || j.State != model.JobRunning {
		return ErrStale
	}
	row, known := dataOps()[c.Op]
	if !known {
		return notOfJob(c.Op)
	}
	return row.apply(e, c.Body)
}

func remigrate(e entry, c UpgradeRemigrate) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Completed || u.Job != "" {
			return ErrConflict
		}
		for _, name := range c.Names {
			u.Migrated = minus(u.Migrated, name)
		}
		u.Again++
		return recordUnfinished(e, u, c.Names...)
	})
}

// syncMigrationState updates the state that depends on a migration's job: the write block, and the upgrade's list
// of finished migrations.
func syncMigrationState(e entry, j *model.Job) error {
	m := j.Migration
	if m == nil {
		return nil
	}
	_, u, err := findUpgrade(e, m.Upgrade)
	switch {
	case errors.Is(err, ErrConflict): // the upgrade is gone
		return holdFor(e, j, false)
	case err != nil:
		return err
	}
	if err := holdFor(e, j, u.Paused != nil); err != nil || !j.State.Over() || u.Job != j.ID {
		return err
	}
	note, know := migrationResult(j)
	return changeUpgrade(e.about(model.LineMigration), m.Upgrade, note, func(u *model.Upgrade) error {
		u.Job = ""
		know(u)
		return recordJobResult(e, u, j)
	})
}

// holdFor blocks other writes while a blocking job is active. It lifts the block while the job or its upgrade
// is paused, or the job waits for an operator.
func holdFor(e entry, j *model.Job, paused bool) error {
	works := (j.State == model.JobWaiting || j.State == model.JobRunning) && j.Migration.Paused == "" && !paused
	if j.Migration.Holds && works {
		return e.put(bucketRecords, keyHeld, j.ID)
	}
	id, held, err := get[string](e.tx, bucketRecords, keyHeld)
	if err != nil || !held || id != j.ID {
		return err
	}
	return e.drop(bucketRecords, keyHeld)
}

// updateHold calls holdFor when an upgrade is paused or resumed.
func updateHold(e entry, u *model.Upgrade) error {
	j, some, err := get[model.Job](e.tx, bucketJobs, []byte(u.Job))
	if err != nil || !some {
		return err
	}
	return holdFor(e, &j, u.Paused != nil)
}

// endMigration ends the active job of an upgrade that is rolled back, stopped or restarted. If forget is set,
// it also clears the finished migrations.
func endMigration(e entry, u *model.Upgrade, forget bool, note string) error {
	if err := keepFailedMigration(e, u); err != nil {
		return err
	}
	id := u.Job
	u.Job = ""
	if forget {
		// The previous version writes the old form again.
		if err := recordUnfinished(e, u, u.Migrated...); err != nil {
			return err
		}
		u.Migrated, u.Again = nil, 0
		u.Deferred = nil
	}
	if id == "" {
		return nil
	}
	_, ofService, err := serviceJobOf(e, id)
	if err != nil {
		return err
	}
	if ofService { // of all these causes, only an operator's rollback kills an attempt
		return dismissServiceJob(e, id, note, forget && u.Asked != "")
	}
	err = cancelJob(e, JobAsk{ID: id, Note: note})
	if errors.Is(err, ErrConflict) || errors.Is(err, ErrNotFound) {
		return nil // the job has already ended
	}
	return err
}

// held wraps a command so that it is refused while a migration blocks writes.
func held(row op) op {
	apply := row.apply
	row.apply = func(e entry, body json.RawMessage) error {
		if e.tx.Bucket(bucketRecords).Get(keyHeld) != nil {
			return ErrHeld
		}
		return apply(e, body)
	}
	return row
}

// unmigrated reports whether an upgrade must still migrate data before completion.
func unmigrated(u *model.Upgrade) bool {
	return slices.ContainsFunc(u.Archive.Migrations, func(m model.Migration) bool {
		return m.Phase == model.Migrate && !slices.Contains(u.Migrated, m.Name) && !slices.Contains(u.Deferred, m.Name)
	})
}

// JobUndo adds the job that reverses a migration for a requested rollback. It ends any active migration.
type JobUndo struct {
	Upgrade string `json:"upgrade"`
	Action  string `json:"action"` // the name of the migration
	By      string `json:"by"`
	Reason  string `json:"reason"`
	Holds   bool   `json:"holds"`
	Gentle  bool   `json:"gentle"`
	Rate    int64  `json:"rate"`
	Note    string `json:"note"` // for the transcript of the upgrade
}

func undoMigration(e entry, c JobUndo) error {
	return changeUpgrade(e.about(model.LineMigration), c.Upgrade, c.Note, func(u *model.Upgrade) error {
		if u.Rollback == "" || u.Stop || u.Turn != nil || !slices.Contains(u.Moved, c.Action) {
			return ErrConflict
		}
		j, some, err := get[model.Job](e.tx, bucketJobs, []byte(u.Job))
		if err != nil {
			return err
		}
		if some && j.Migration != nil && j.Migration.Undo && !j.State.Over() {
			return ErrConflict
		}
		if err := endMigration(e, u, false, "the upgrade is to be rolled back"); err != nil {
			return err
		}
		id := MigrationJob(c.Action, e.index)
		if err := makeJob(e, JobMake{ID: id, Action: c.Action, By: c.By, Reason: c.Reason}); errors.Is(err, ErrExists) {
			return ErrConflict
		} else if err != nil {
			return err
		}
		u.Job = id
		if err := recordUnfinished(e, u, c.Action); err != nil {
			return err
		}
		return changeJob(e, id, func(j *model.Job) error {
			j.Migration = &model.JobMigration{Upgrade: u.ID, Phase: model.Migrate, Holds: c.Holds, Gentle: c.Gentle, Rate: c.Rate, Undo: true}
			return nil
		})
	})
}

// migrationResult returns the transcript line and the update to the upgrade for a migration job that has ended.
func migrationResult(j *model.Job) (note string, know func(*model.Upgrade)) {
	switch {
	case j.State != model.JobDone:
		return "", func(*model.Upgrade) {}
	case j.Migration.Undo && j.OfService() != nil:
		return j.Action + ": undone", func(*model.Upgrade) {}
	case j.Migration.Undo:
		return fmt.Sprintf("%s: moved back, %d items", j.Action, j.Done), func(u *model.Upgrade) {
			u.Moved, u.Migrated = minus(u.Moved, j.Action), minus(u.Migrated, j.Action)
		}
	}
	note = fmt.Sprintf("%s: done, %d items", j.Action, j.Done)
	if j.OfService() != nil && j.Done == 0 { // a command need not report a figure
		note = j.Action + ": done"
	}
	return note, func(u *model.Upgrade) {
		u.Migrated = append(minus(u.Migrated, j.Action), j.Action)
	}
}
