package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Access describes how migrations reach this member's API.
type Access struct {
	Endpoint string   // the API's URL, as seen from this host
	CACert   string   // path of the CA certificate that verifies the API
	Hidden   []string // paths of API secrets outside the data directory
}

// Runner runs migrations on its member.
type Runner struct {
	*node.Node
	Access
	// OnHosts runs the job of a service's migration, whose attempts are processes on the service's hosts.
	OnHosts func(context.Context, model.Job) error

	passes passes
}

// Migrate runs a migration job, resuming at its checkpoint.
func (r *Runner) Migrate(ctx context.Context, a *jobs.Attempt) error {
	j := a.Job()
	if j.OfService() != nil {
		return r.OnHosts(ctx, j)
	}
	p, err := r.Look()
	if err != nil {
		return err
	}
	up := p.ByID(j.Migration.Upgrade)
	if up == nil || up.Archive.Migration(j.Action) == nil {
		return errors.New("the upgrade that this migration belongs to no longer exists")
	}
	m := *up.Archive.Migration(j.Action)
	throttle := newThrottle(r.Records, j)
	if err := throttle.wait(ctx, j.Done); err != nil { // it may be paused
		return err
	}
	ctx, end := r.cancelOnStall(ctx, j)
	defer end()
	verb := verbRun
	if j.Migration.Undo {
		verb = verbUndo
	}
	err = r.launch(ctx, up, m, verb, model.Pass{Job: j.ID, Epoch: j.Epoch, Action: j.Action}, func(one *Program) error {
		one.Env = append(one.Env, "THESEUS_JOB="+j.ID, fmt.Sprintf("THESEUS_ATTEMPT=%d", j.Attempts+1))
		one.Polite = !j.Migration.Holds
		one.Deadline = cmp.Or(m.Deadline, model.DefaultMigrationDeadline)
		one.Log = func(text string) { a.Log("%s", text) }
		one.Keep = func(ctx context.Context, c Checkpoint) error {
			if err := a.Save(ctx, c.Done, c.Total, c.Token); err != nil {
				return err
			}
			return throttle.wait(ctx, c.Done)
		}
		return one.Run(ctx, a.Checkpoint())
	})
	if err != nil && errors.Is(context.Cause(ctx), jobs.ErrAgain) {
		return jobs.ErrAgain
	}
	if err == nil && rollout.OnlyMigrates(up) && m.Phase == model.Migrate {
		return r.checkAfterRun(ctx, a, up, m)
	}
	return err
}

// stallEvery is the polling interval for a job that blocks other writes. Polling is used because such a job
// changes the records too often to check it after each change.
const stallEvery = time.Second

// cancelOnStall returns a context that is canceled if the job blocks other writes and gets paused for lack of
// progress. That kills a hung program; the next attempt starts when the job is resumed. Call end when the
// attempt is over.
func (r *Runner) cancelOnStall(ctx context.Context, job model.Job) (_ context.Context, end func()) {
	if !job.Migration.Holds {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watch sync.WaitGroup
	watch.Go(func() {
		for {
			j, err := fsm.Find(r.Records, (*fsm.View).Job, job.ID)
			if err == nil && rollout.Stalled(&j) {
				cancel(jobs.ErrAgain)
			}
			if !sleep.For(ctx, stallEvery) {
				return
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		watch.Wait()
	}
}

// Carried returns the command that runs the named migration of the current upgrade at an operator's request.
// known is false if there is no such migration.
func (r *Runner) Carried(name string) (c fsm.JobMigrate, known bool, err error) {
	p, err := r.Look()
	if err != nil {
		return c, false, err
	}
	up := p.OwnOrRelease()
	if up == nil || up.Archive.Migration(name) == nil {
		return r.carriedByService(p, name)
	}
	c, due := rollout.MigrationNow(up, rollout.Observed{Members: p.Members}, name)
	if !due && rollout.OnlyMigrates(up) {
		return c, true, model.Problemf(model.Conflict, "%s is not due: %s; %s",
			name, report.MissedMigrationsText(up), report.MissedMigrationsRemedy(up))
	}
	if !due {
		return c, true, model.Problemf(model.Conflict, "%s is a migration of the upgrade to %s, and runs automatically %s: `theseus system upgrade progress` shows the progress",
			name, up.Archive.Version, report.Ripeness(up.Archive.Migration(name).Phase))
	}
	c.Again = true
	return c, true, nil
}
