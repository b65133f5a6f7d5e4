package fsm

import (
	"errors"
	"slices"

	"github.com/theseusd/theseus/model"
)

// This file has the jobs of the services' migrations. Below DataLevel, the gate refuses their fields.

// migrateService is migrateJob for a service's migration.
func migrateService(e entry, c JobMigrate) error {
	up, err := NewView(e.tx).Run(c.Upgrade)
	if err != nil {
		return err
	}
	if c.Past {
		if up != nil || c.Service == nil {
			return ErrConflict
		}
		return addServiceJob(e, c)
	}
	if up == nil {
		return ErrConflict
	}
	m := up.Archive.Migration(c.Action)
	settled := slices.Contains(up.Migrated, c.Action) || slices.Contains(up.Deferred, c.Action)
	switch {
	case m == nil, m.Service == "", up.Job != "":
		return ErrConflict
	case c.Service != nil && c.Service.Stage != "": // a stop or a rollback must not leave the service down
		if !inStage(up, c.Service) {
			return ErrConflict
		}
	case settled && !c.Again, up.Stop, up.Rollback != "", up.Outage.Active():
		return ErrConflict
	}
	var deferred []string
	if c.Deferred != nil {
		deferred = c.Deferred.Clusters
	}
	if err := owe(e, up.Archive, *m, deferred); err != nil {
		return err
	}
	err = changeUpgrade(e.about(model.LineMigration), c.Upgrade, c.Note, func(u *model.Upgrade) error {
		u.Migrated, u.Deferred = minus(u.Migrated, c.Action), minus(u.Deferred, c.Action)
		if c.Service == nil {
			u.Deferred = append(u.Deferred, c.Action)
		} else {
			u.Job = MigrationJob(c.Action, e.index)
		}
		return nil
	})
	if err != nil || c.Service == nil {
		return err
	}
	return addServiceJob(e, c)
}

// addServiceJob adds a job in place of any other for the same migration. Its clusters owe the migration from now on.
func addServiceJob(e entry, c JobMigrate) error {
	all, err := jobsIn(e.tx)
	if err != nil {
		return err
	}
	s := c.Service
	for _, old := range all {
		same := old.Action == c.Action && old.OfService() != nil && old.OfService().Service == s.Service
		if same && !old.State.Over() {
			if err := dismissServiceJob(e, old.ID, "a new job takes its place", false); err != nil {
				return err
			}
		}
	}
	if err := evictJobs(e, all); err != nil {
		return err
	}
	for _, target := range s.Clusters {
		owed := model.OwedMigration{Name: c.Action, Phase: c.Phase, Service: s.Service, Version: s.Version,
			Image: s.Image, Cluster: target.Cluster}
		if err := putOwed(e, owed); err != nil {
			return err
		}
	}
	id := MigrationJob(c.Action, e.index)
	return e.put(bucketJobs, []byte(id), model.Job{ID: id, Number: e.index, Action: c.Action, State: model.JobWaiting,
		By: c.By, Reason: c.Reason, Made: e.at,
		Migration: &model.JobMigration{Upgrade: c.Upgrade, Phase: c.Phase, Service: s,
			Undo: s.Stage == model.OutageUndoing}})
}

// dismissServiceJob cancels a job that is no longer wanted. One with an open attempt ends with that attempt, which
// goes on unless stop is set.
func dismissServiceJob(e entry, id, note string, stop bool) error {
	d, err := NewView(e.tx).ServiceData()
	if err != nil {
		return err
	}
	open := d.AttemptOf(id)
	if open != nil && stop {
		if err := stopAttempt(e, open.ID, note); err != nil {
			return err
		}
	}
	return changeJob(e, id, func(j *model.Job) error {
		if j.State.Over() {
			return nil
		}
		if open == nil {
			j.State, j.Ended = model.JobCanceled, e.at
		}
		j.OfService().Last = true
		return logJob(e, j, model.JobLineNote, note)
	})
}

func stopAttempt(e entry, id, note string) error {
	_, err := changeAttempt(e, id, func(a *model.Attempt) error {
		a.Stop = note
		return nil
	})
	return err
}

// cancelServiceJob is an operator's request to end a job. If its upgrade still needs it, the job fails instead, since
// the upgrade would replace a canceled job at once.
func cancelServiceJob(e entry, j model.Job, note string) error {
	v := NewView(e.tx)
	up, err := v.Run(j.Migration.Upgrade)
	if err != nil {
		return err
	}
	d, err := v.ServiceData()
	if err != nil {
		return err
	}
	needed := up != nil && up.Job == j.ID
	switch open := d.AttemptOf(j.ID); {
	case j.State.Over(), needed && j.State == model.JobFailed:
		return ErrConflict
	case !needed:
		return dismissServiceJob(e, j.ID, note, true)
	case open != nil:
		if err := stopAttempt(e, open.ID, note); err != nil {
			return err
		}
		return changeJob(e, j.ID, func(j *model.Job) error { return logJob(e, j, model.JobLineNote, note) })
	}
	return changeJob(e, j.ID, func(j *model.Job) error {
		j.State, j.Error, j.Ended = model.JobFailed, note, e.at
		j.OfService().Failure = nil
		return logJob(e, j, model.JobLineNote, note)
	})
}

// endServiceAttempts is the part of endJob for a service's job. The runner's own failure does not end an open attempt,
// so the job then waits to be taken again.
func endServiceAttempts(e entry, j *model.Job) error {
	d, err := NewView(e.tx).ServiceData()
	if d.AttemptOf(j.ID) != nil {
		j.State = model.JobWaiting
	}
	s := j.OfService()
	if j.Error != "" && len(s.Clusters) > 0 {
		s.Clusters[0].Ran = false // the checks have not confirmed it
	}
	if j.Error != "" && s.Failure != nil {
		if !s.Failure.Retry || s.Stage != "" {
			j.State = model.JobFailed
		}
		s.Failure = nil
	}
	return err
}

// serviceJobOf returns the job of an upgrade, if that runs a service's migration.
func serviceJobOf(e entry, id string) (j model.Job, is bool, err error) {
	j, err = NewView(e.tx).Job(id)
	if errors.Is(err, ErrNotFound) {
		return j, false, nil
	}
	return j, j.OfService() != nil, err
}

// KeepsPrepared reports whether a run keeps a service prepared after its last turn: until its migrate phase is done
// or, in the mode background, until its completion.
func KeepsPrepared(u *model.Upgrade, service string) bool {
	forward := []model.Phase{model.PhaseRolling, model.PhaseVerifying, model.PhaseMigrating, model.PhaseFinished}
	if u.Archive.Build(service) == nil || !slices.Contains(forward, u.Phase) || u.Completed || u.Finalizing() {
		return false
	}
	return unmigrated(u) || u.Options.Mode == model.ModeBackground && len(u.Archive.Migrations) > 0
}
