package fsm

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
)

// JobMigrate adds the job of a migration that an upgrade has yet to run, MigrationJob
// says of which id. Again runs one once more that is done.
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
}

// JobPace says how fast the migration of a job may go, from now on.
type JobPace struct {
	ID     string `json:"id"`
	Rate   int64  `json:"rate"`
	Paused string `json:"paused"`
	Note   string `json:"note"`
}

// JobWrite is a write of a job's runner. From one that is not the runner any more
// it is refused (S29).
type JobWrite struct {
	ID    string          `json:"id"`
	Epoch int             `json:"epoch"`
	Op    Op              `json:"op"` // one that changes profiles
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

// UpgradeRemigrate says that the final check found data left over by migrations
// that were done: they are not.
type UpgradeRemigrate struct {
	ID    string   `json:"id"`
	Names []string `json:"names"`
	Note  string   `json:"note"`
}

// keyHeld is there while nobody but a migration writes; it names the job.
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
	return changeUpgrade(e.about(model.LineMigration), c.Upgrade, c.Note, func(u *model.Upgrade) error {
		m, done := u.Archive.Migration(c.Action), slices.Contains(u.Migrated, c.Action)
		switch {
		case m == nil, done && !c.Again, u.Job != "", u.Stop, u.Rollback != "":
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
		return changeJob(e, id, func(j *model.Job) error {
			j.Migration = &model.JobMigration{Upgrade: u.ID, Phase: m.Phase, Holds: c.Holds, Gentle: c.Gentle, Rate: c.Rate}
			return nil
		})
	})
}

// MigrationJob is the id of the job that the command at an index made.
func MigrationJob(action string, index uint64) string { return fmt.Sprintf("%s-%d", action, index) }

func minus(names []string, name string) []string {
	rest := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
	if len(rest) == 0 {
		return nil // as it is read back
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
		if j.Migration == nil || j.State.Over() {
			return ErrConflict
		}
		if c.Paused == "" {
			j.Migration.PausedAt = ""
		} else if c.Paused != j.Migration.Paused && b.typedState {
			j.Migration.PausedAt = e.at
		}
		j.Migration.Rate, j.Migration.Paused, j.Migration.Recent = c.Rate, c.Paused, nil
		logJob(e, j, c.Note)
		paced = *j
		return nil
	})
	if err != nil {
		return err
	}
	return tellUpgrade(e, paced, c.Note)
}

// tellUpgrade has a note about a migration be in the transcript of its upgrade too.
func tellUpgrade(e entry, j model.Job, note string) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.transcribesJob || note == "" {
		return err
	}
	err = changeUpgrade(e.about(model.LineMigration), j.Migration.Upgrade, j.Action+": "+note, func(*model.Upgrade) error { return nil })
	if errors.Is(err, ErrConflict) {
		return nil // it is gone
	}
	return err
}

func writeForJob(e entry, c JobWrite) error {
	j, err := must[model.Job](e.tx, bucketJobs, []byte(c.ID))
	if errors.Is(err, ErrNotFound) {
		return ErrStale // it is over, and forgotten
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
		return nil
	})
}

// migrationMoved keeps what follows from the state of a migration's job: whether
// others may write, and what the upgrade knows to be done.
func migrationMoved(e entry, j *model.Job) error {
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
	note, know := migrationOver(j)
	return changeUpgrade(e.about(model.LineMigration), m.Upgrade, note, func(u *model.Upgrade) error {
		u.Job = ""
		know(u)
		return nil
	})
}

// holdFor refuses the writes of others while a job is at work that holds them. One
// that is paused, by itself or with its upgrade, or waits for a person does not.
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

// updateHold is holdFor when an upgrade is paused or goes on.
func updateHold(e entry, u *model.Upgrade) error {
	j, some, err := get[model.Job](e.tx, bucketJobs, []byte(u.Job))
	if err != nil || !some {
		return err
	}
	return holdFor(e, &j, u.Paused != nil)
}

// endMigration ends the job at work for an upgrade that is rolled back, stops or is
// started anew; with forget nothing counts as done any more.
func endMigration(e entry, u *model.Upgrade, forget bool, note string) error {
	id := u.Job
	u.Job = ""
	if forget {
		u.Migrated, u.Again = nil, 0
	}
	if id == "" {
		return nil
	}
	err := cancelJob(e, JobAsk{ID: id, Note: note})
	if errors.Is(err, ErrConflict) || errors.Is(err, ErrNotFound) {
		return nil // it is over
	}
	return err
}

// held refuses a write while a migration holds all but its own.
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

// unmigrated reports whether an upgrade has data to migrate yet before it may be completed.
func unmigrated(u *model.Upgrade) bool {
	return slices.ContainsFunc(u.Archive.Migrations, func(m model.Migration) bool {
		return m.Phase == model.Migrate && !slices.Contains(u.Migrated, m.Name)
	})
}

// JobUndo adds the job that moves back what a migration has moved, for a rollback that is
// asked for. A migration at work is ended.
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
		return changeJob(e, id, func(j *model.Job) error {
			j.Migration = &model.JobMigration{Upgrade: u.ID, Phase: model.Migrate, Holds: c.Holds, Gentle: c.Gentle, Rate: c.Rate, Undo: true}
			return nil
		})
	})
}

// migrationOver is what an upgrade knows when the job of a migration is over, with the
// line of the transcript.
func migrationOver(j *model.Job) (note string, know func(*model.Upgrade)) {
	switch {
	case j.State != model.JobDone:
		return "", func(*model.Upgrade) {}
	case j.Migration.Undo:
		return fmt.Sprintf("%s: moved back, %d items", j.Action, j.Done), func(u *model.Upgrade) {
			u.Moved, u.Migrated = minus(u.Moved, j.Action), minus(u.Migrated, j.Action)
		}
	}
	return fmt.Sprintf("%s: done, %d items", j.Action, j.Done), func(u *model.Upgrade) {
		u.Migrated = append(minus(u.Migrated, j.Action), j.Action)
	}
}
