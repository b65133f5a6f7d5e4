package jobs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
)

// Trigger runs an action. It retries the action's failed job from its checkpoint, resumes its paused job, or
// else creates a new one. It may be called on any member.
func (r *Runner) Trigger(ctx context.Context, action, by, reason string) (j model.Job, made bool, err error) {
	if err := r.Cluster.ReadIndex(ctx); err != nil {
		return j, false, err
	}
	last, err := r.activeJob(action)
	switch {
	case err != nil:
		return j, false, err
	case last.OfService() != nil && last.OfService().Stage != "":
		return j, false, model.Problemf(model.Conflict, "%s belongs to the outage of %s, which stops and starts the service: "+
			"`%s` shows how to try again", action, last.OfService().Package,
			kind.PackageCommand(last.OfService().Package, "why")).About("jobs", last.ID)
	case last != nil && last.State == model.JobFailed:
		err = r.propose(ctx, fsm.OpJobTrigger, fsm.JobAsk{ID: last.ID, Note: "triggered by " + by})
		return r.answer(last.ID, false, err)
	case last != nil && last.Migration != nil && last.Migration.Paused != "":
		j, err = r.Resume(ctx, last.ID, by)
		return j, false, err
	case last != nil:
		return j, false, errActive(*last)
	}
	if _, known := r.Actions[action]; !known {
		return r.createMigration(ctx, action, by, reason)
	}
	j, err = r.Create(ctx, fsm.JobMake{Action: action, By: by, Reason: reason})
	return j, err == nil, err
}

// Create adds a job with a new ID. It fails while another job of that action is not over.
func (r *Runner) Create(ctx context.Context, c fsm.JobMake) (model.Job, error) {
	c.ID = strings.ToLower(rand.Text())
	j, _, err := r.answer(c.ID, true, r.propose(ctx, fsm.OpJobMake, c))
	return j, err
}

// Known returns the sorted names of the actions, without the packages' migrations.
func (r *Runner) Known() []string { return slices.Sorted(maps.Keys(r.Actions)) }

// createMigration creates the job for a package's migration.
func (r *Runner) createMigration(ctx context.Context, action, by, reason string) (j model.Job, made bool, err error) {
	c, known, err := r.Carried(action)
	if err != nil {
		return j, false, err
	}
	if !known {
		return j, false, model.Problemf(model.Refused, "action: unknown action %q; valid actions are %s, and the migrations of the last upgrade's package", action, strings.Join(r.Known(), ", "))
	}
	c.By, c.Reason, c.Note = by, reason, action+": begins, asked for by "+by
	ctx, cancel := context.WithTimeout(ctx, actLimit)
	defer cancel()
	a, err := r.Cluster.Propose(ctx, fsm.New(fsm.OpJobMigrate, c))
	if err == nil {
		err = a.Err()
	}
	return r.answer(fsm.MigrationJob(action, a.Index), true, err)
}

// Pace limits a migration job to rate items per second; 0 means no limit. Like Pause and Resume, it may be
// called on any member.
func (r *Runner) Pace(ctx context.Context, id, by string, rate int64) (model.Job, error) {
	if rate < 0 {
		return model.Job{}, model.Problemf(model.Malformed, "rate: %d is below 0; it is in items per second, and 0 is no limit", rate)
	}
	return r.pace(ctx, id, func(c *fsm.JobPace) {
		c.Rate, c.Note = rate, fmt.Sprintf("at most %d items per second, set by %s", rate, by)
		if rate == 0 {
			c.Note = "no speed limit, set by " + by
		}
	})
}

// Pause pauses a migration job at its next checkpoint.
func (r *Runner) Pause(ctx context.Context, id, by string) (model.Job, error) {
	return r.pace(ctx, id, func(c *fsm.JobPace) { c.Paused, c.Note = by, "paused by "+by })
}

// Resume resumes a paused migration job.
func (r *Runner) Resume(ctx context.Context, id, by string) (model.Job, error) {
	return r.pace(ctx, id, func(c *fsm.JobPace) { c.Paused, c.Note = "", "resumed by "+by })
}

func (r *Runner) pace(ctx context.Context, id string, change func(*fsm.JobPace)) (model.Job, error) {
	if err := r.Cluster.ReadIndex(ctx); err != nil {
		return model.Job{}, err
	}
	j, err := r.Job(id)
	switch {
	case err != nil:
		return j, err
	case j.Migration == nil:
		return j, model.Problemf(model.Conflict, "%s is not a migration: it cannot be paused or slowed down", j.Action).About("jobs", id)
	case j.OfService() != nil:
		return j, model.Problemf(model.Conflict, "%s is a service's migration, which cannot be paused or slowed down: "+
			"`theseus jobs cancel %s` kills its attempt", j.Action, id).About("jobs", id)
	case j.State.Over():
		return j, model.Problemf(model.Conflict, "the job is %s", j.State).About("jobs", id)
	}
	c := fsm.JobPace{ID: id, Rate: j.Migration.Rate, Paused: j.Migration.Paused}
	change(&c)
	if c.Rate == j.Migration.Rate && c.Paused == j.Migration.Paused {
		return j, nil
	}
	err = r.propose(ctx, fsm.OpJobPace, c)
	j, _, err = r.answer(id, false, err)
	return j, err
}

// activeJob returns an action's unfinished job, or nil.
func (r *Runner) activeJob(action string) (*model.Job, error) {
	all, err := r.jobs()
	i := slices.IndexFunc(all, func(j model.Job) bool { return j.Action == action && !j.State.Over() })
	if i < 0 || err != nil {
		return nil, err
	}
	return &all[i], nil
}

func errActive(j model.Job) error {
	return model.Problemf(model.Conflict, "%s is %s already: `theseus jobs log %s --follow` follows it", j.Action, j.State, j.ID).About("jobs", j.ID)
}

// answer returns the job's record after a proposal that ended with err.
func (r *Runner) answer(id string, made bool, err error) (j model.Job, _ bool, _ error) {
	if errors.Is(err, fsm.ErrConflict) || errors.Is(err, fsm.ErrExists) {
		return j, false, model.Problemf(model.Conflict, "a concurrent request changed the job first: `theseus jobs list` shows what is running").About("jobs", id)
	}
	if err == nil {
		j, err = r.Job(id)
	}
	return j, made, err
}

// Cancel ends a job permanently. Its runner stops, and its work is not undone.
func (r *Runner) Cancel(ctx context.Context, id, by string) (model.Job, error) {
	j, err := r.Job(id)
	if err != nil {
		return j, err
	}
	if needed, err := r.needed(j); err != nil {
		return j, err
	} else if needed && j.OfService() != nil {
		return j, model.Problemf(model.Conflict, "%s has failed, and its upgrade needs it: retry it with "+
			"`theseus jobs run %[1]s`, or end the upgrade with `%s`",
			j.Action, kind.PackageCommand(j.OfService().Package, "unstage")).About("jobs", id)
	} else if needed {
		return j, model.Problemf(model.Conflict, "%s is a migration that an upgrade needs, so it cannot be cancelled: pause it with `theseus jobs pause %s`, or roll back with `theseus system upgrade rollback`", j.Action, id).About("jobs", id)
	}
	err = r.propose(ctx, fsm.OpJobCancel, fsm.JobAsk{ID: id, Note: "canceled by " + by})
	if errors.Is(err, fsm.ErrConflict) {
		return j, model.Problemf(model.Conflict, "the job has ended: there is nothing to cancel").About("jobs", id)
	}
	if err != nil {
		return j, err
	}
	return r.Job(id)
}

// needed reports whether j is a migration that would be started again if it were canceled. That is true for
// the migrations of the current upgrade, and for those of the previous upgrade until the next one starts.
func (r *Runner) needed(j model.Job) (is bool, err error) {
	if j.Migration == nil || j.State.Over() {
		return false, nil
	}
	if j.OfService() != nil { // to cancel an active one kills its attempt, and the job then fails
		up, err := fsm.Find(r.Store, (*fsm.View).Run, j.Migration.Upgrade)
		return j.State == model.JobFailed && up != nil && up.Job == j.ID, err
	}
	err = r.Store.View(func(v *fsm.View) error {
		up, err := v.Upgrade()
		if err == nil && (up == nil || up.Phase == model.PhaseStaged && up.ID != j.Migration.Upgrade) {
			up, err = v.Release()
		}
		is = up != nil && up.ID == j.Migration.Upgrade
		return err
	})
	return is, err
}

// Job returns the job with that ID.
func (r *Runner) Job(id string) (j model.Job, err error) {
	j, err = fsm.Find(r.Store, (*fsm.View).Job, id)
	if errors.Is(err, fsm.ErrNotFound) {
		err = model.Problemf(model.NotFound, "Not Found").About("jobs", id)
	}
	return j, err
}

// Jobs returns all jobs on record, newest first.
func (r *Runner) Jobs() ([]model.Job, error) {
	all, err := r.jobs()
	slices.Reverse(all)
	return all, err
}
