package upgrade

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/staging/catalog"
)

const pollEvery = 500 * time.Millisecond

// runHops runs the hops in order, and stops at the first failure.
func (j *multiHop) runHops() (err error) {
	defer func() {
		if j.last.Raw != nil && j.app.Lines() != j.app.Stdout {
			err = errors.Join(err, j.app.Show(j.c, j.last.Raw, run.StatusTable))
		}
	}()
	if u := j.pending(); u == nil || u.Status == "staged" {
		if err := j.verifyFirst(); err != nil {
			return err
		}
	}
	for i, h := range j.hops {
		title := fmt.Sprintf("hop %d of %d: %s %s -> %s", i+1, len(j.hops), h.Item.Name, h.From, h.Item.Version)
		j.write(title)
		if err := j.runHop(h, i == len(j.hops)-1); err != nil {
			j.write("stopped in " + title + nextStep(err, j.last))
			return cli.UnlessWaited(j.c.Context(), err, "the current hop continues; repeat the command for the remaining hops")
		}
	}
	return nil
}

// nextStep returns advice for a hop that ended with err, or "" if the error already includes advice.
func nextStep(err error, last client.Upgrade) string {
	var failed *run.Failed
	switch {
	case errors.As(err, &failed) && !failed.Stuck():
		return "; repair the cause and repeat the command, with --force if the build failed; to replace the package, run `" +
			kind.PackageCommand(last.Name, "unstage") + "` first"
	case cli.IsUsage(err):
		return "; correct the options, and repeat the command to continue with this hop"
	case cli.Answered("", http.StatusConflict, http.StatusUnprocessableEntity)(err):
		return "; the same command is refused until the problem below is fixed"
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), transient(err):
		return "; the same command resumes"
	}
	return ""
}

// runHop runs one hop from its current state. If this command starts the last hop, that hop ends like a
// single upgrade: a rollback stays possible during the soak.
func (j *multiHop) runHop(h catalog.Hop, final bool) error {
	const notBegun = "this command has not started this hop: repeat it"
	if err := j.awaitEarlierMigrations(h); err != nil {
		return cli.GaveUp(j.c.Context(), err, notBegun)
	}
	api, printed, err := j.begin(h)
	if err != nil {
		return cli.GaveUp(j.c.Context(), err, notBegun)
	}
	if j.last, err = run.Watch(j.app, j.c, api, printed); err != nil {
		return err
	}
	switch err := run.ReportEnd(j.app, j.last); {
	case err != nil:
		return err
	case j.last.RolledBack():
		return &run.RolledBackError{Last: j.last}
	case !j.last.Over():
		return model.Problemf(model.Conflict, "the upgrade to %s is paused: run `%s`, then repeat this command",
			h.Item.Version, run.CommandFor(j.last, "resume"))
	}
	if err := j.verify(h.Item); err != nil || j.last.Completed {
		return err
	}
	if continued := j.files[h.Item.SHA256] == nil; final && !(continued && j.completesLast(j.last)) {
		return nil
	}
	if err := j.complete(api); err != nil {
		return err
	}
	return j.verify(h.Item)
}

// awaitEarlierMigrations waits for the migrations that follow the previous completion, since a start would drop them.
// Each has a deadline of its own, and then waits for an operator.
func (j *multiHop) awaitEarlierMigrations(h catalog.Hop) error {
	if h.Item.OfServices() {
		return nil
	}
	ctx, announced := j.c.Context(), false
	for heard := time.Now(); ; {
		var data model.MigrationReport
		_, err := j.api.Read(ctx, "system/upgrade/progress", url.Values{"consistent": {"true"}}, &data)
		switch {
		case transient(err) && time.Since(heard) < run.OutageTimeout:
		case err != nil:
			return err
		case data.Version == h.Item.Version, data.State == "none", data.State == "done", data.State == "completed":
			return nil
		case data.State == "failed", data.State == "paused":
			return model.Problemf(model.Conflict, "the upgrade to %s has not finished its migrations: %s", data.Version, data.What)
		default:
			heard = time.Now()
		}
		if !announced && err == nil {
			announced = true
			j.write("waiting for the last migrations of " + data.Version + "; `theseus system upgrade progress` shows them")
		}
		if err := sleep.OrErr(ctx, pollEvery); err != nil {
			return err
		}
	}
}

// begin stages and starts a hop, skipping the steps already done. It returns a client bound to the hop, and
// the earlier transcript lines, which need not be printed.
func (j *multiHop) begin(h catalog.Hop) (api *client.Client, printed []string, err error) {
	ctx, file := j.c.Context(), j.files[h.Item.SHA256]
	if file == nil {
		return j.api.ForUpgrade(j.record.Archive), run.EarlierTranscript(*j.record), nil
	}
	u, known, err := upgradeWithDigest(ctx, j.api, file.Digest)
	if err == nil && needsStaging(u, known) {
		if _, _, err = Stage(j.app, j.c, j.api, file, nil); err == nil {
			u, _, err = upgradeWithDigest(ctx, j.api, file.Digest)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	api = j.api.ForUpgrade("sha256:" + file.Digest)
	if started(&u) {
		err = checkHosts(u, j.o)
	} else {
		// The hop is followed by its package, because its completion is awaited too.
		_, err = startOwn(j.app, j.c, api, u, j.optionsFor(u))
	}
	return api, run.EarlierTranscript(u), err
}

// optionsFor returns the run options for a hop. It drops migration options that do not apply to the hop,
// because the server would refuse them.
func (j *multiHop) optionsFor(u client.Upgrade) client.RunOptions {
	o := j.o
	var migrations []model.MigrationProgress
	if u.Migration != nil {
		migrations = u.Migration.Migrations
	}
	if len(migrations) == 0 {
		o.Throttle = 0
	}
	if !slices.ContainsFunc(migrations, func(m model.MigrationProgress) bool { return m.Phase == model.Migrate }) {
		o.Mode, o.Stall = "", nil
	}
	for _, name := range j.o.Names() {
		if !slices.Contains(o.Names(), name) {
			j.write("--" + name + " does not apply to this hop, which migrates no data")
		}
	}
	return o
}

// waitsForOperator reports whether the options leave the completion of a hop to the operator.
func (j *multiHop) waitsForOperator() bool { return j.o.Hold || j.o.Mode == model.ModeBackground }

// leavesSoaking reports whether a finished hop is soaking and the options do not end the soak early.
func (j *multiHop) leavesSoaking(u client.Upgrade) bool {
	return u.Outcome == model.OutcomeSoaking && (j.o.Soak == nil || *j.o.Soak > 0)
}

// completesLast reports whether this command should complete a finished last hop that an earlier command
// started.
func (j *multiHop) completesLast(u client.Upgrade) bool {
	return !j.waitsForOperator() && !j.leavesSoaking(u)
}

// complete waits until a finished hop's soak ends. It completes the hop itself if an earlier command left the
// completion to the operator, or if this command asks for no soak.
func (j *multiHop) complete(api *client.Client) error {
	ctx, archive := j.c.Context(), j.last.Archive
	for heard := time.Now(); ; {
		u, err := api.Upgrade(ctx, true)
		switch {
		case transient(err) && time.Since(heard) < run.OutageTimeout:
		case cli.Answered("", http.StatusNotFound)(err), err == nil && u.Archive != archive:
			return client.ErrCleared
		case err != nil:
			return err
		case u.Completed:
			j.last = u
			return j.app.Tell(nil, "completed %s: it cannot be rolled back any more", u.To)
		case u.Status != "finished" || u.RollBack != "": // the hop failed during the soak, or is being rolled back
			return j.undoneInSoak(api)
		case j.leavesSoaking(u):
			heard = time.Now()
		case j.o.Hold, j.o.Mode == model.ModeBackground && completionChecksData(j.c, api):
			return model.Problemf(model.Conflict, "the upgrade to %s waits for you: run `%s`, then repeat this command",
				u.To, run.CommandFor(u, "complete"))
		default:
			var ignored struct{}
			if err := api.Complete(ctx, nil, &ignored); err != nil && !completedMeanwhile(ctx, api, archive) {
				return err
			}
			continue
		}
		if err := sleep.OrErr(ctx, pollEvery); err != nil {
			return err
		}
	}
}

func completedMeanwhile(ctx context.Context, api *client.Client, archive string) bool {
	u, err := api.Upgrade(ctx, true)
	return err == nil && u.Archive == archive && u.Completed
}

// undoneInSoak follows a hop that failed or was rolled back during its soak, and returns the error that stops
// the remaining hops.
func (j *multiHop) undoneInSoak(api *client.Client) (err error) {
	if j.last, err = run.Watch(j.app, j.c, api, j.last.Transcript); err != nil {
		return err
	}
	if j.last.RolledBack() {
		return &run.RolledBackError{Last: j.last}
	}
	return run.Failure(j.app, j.last)
}

// transient reports whether a member did not answer, or had no leader.
func transient(err error) bool {
	var unreachable *client.Unreachable
	return errors.As(err, &unreachable) || cli.Answered("", http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout)(err)
}
