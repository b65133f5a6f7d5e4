package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// turn is this host's turn, for the duration of one task. A step that returns an error is retried; a step
// that finishes sets the task's outcome.
type turn struct {
	worker
	row     model.Progress
	build   model.ServiceBuild
	image   string // the package's image, whose manifest has the commands of this turn
	target  string // the image to run after the turn
	journal journal
}

// inTurn returns a task function that runs one step of this host's turn.
func (a *Agent) inTurn(step func(*turn, context.Context) error) func(context.Context, *task) error {
	return func(ctx context.Context, of *task) error {
		up := of.Upgrade
		t := &turn{worker: worker{a, of}, row: *up.Member(a.Self.ID), build: *up.Archive.Build(up.Pass)}
		t.image = pass.Target(up, t.row)
		if t.target = t.image; up.Turn.Back {
			t.target = t.row.Image
		}
		in := a.instance(up.Pass)
		in.busy.Lock()
		defer in.busy.Unlock()
		old, err := a.readJournal(up.Pass)
		if err != nil {
			return err
		}
		if t.journal = old; old.Turn != a.turnKey(up) {
			t.journal = journal{Turn: a.turnKey(up), Undrain: old.Undrain, AfterStart: old.AfterStart}
		}
		if _, err = a.service(ctx, up.Pass); err == nil {
			err = step(t, ctx)
		}
		if _, gone := a.service(ctx, up.Pass); model.KindOf(gone) == model.NotFound {
			return t.end(model.StepFailed, up.Pass+" was released on its host during the upgrade, and is left as it is")
		}
		if err != nil {
			return err
		}
		return ctx.Err() // a command that was cancelled has not failed
	}
}

func (t *turn) save() error { return t.writeJournal(t.build.Name, t.journal) }

func (t *turn) has(c manifest.Command) bool { return slices.Contains(t.build.Commands, string(c)) }

// command runs a command of the package's manifest, if it has one.
func (t *turn) command(ctx context.Context, c manifest.Command) error {
	if !t.has(c) {
		return nil
	}
	r, err := t.Host.Run(ctx, t.build.Name, t.image, c)
	return resultError(r, cmp.Or(err, ctx.Err()))
}

// end sets the next step of this host as the outcome.
func (t *turn) end(to model.Step, reason string) error {
	t.outcome = t.stepTo(t.row, to, reason, t.journal.Blame)
	return nil
}

// swap switches the service to the turn's tree, and waits until it is healthy. It needs no quorum, and
// neither does the revert of a version that fails here.
func (t *turn) swap(ctx context.Context) error {
	if t.journal.Failure != "" {
		return t.recover(ctx)
	}
	if err := t.recheck(ctx); err != nil {
		return t.giveBack(err)
	}
	if err := t.switchTo(ctx, t.target, !t.journal.Switched); err != nil {
		return t.fail(ctx, err, true)
	}
	if err := t.checkCleanStop(ctx); err != nil {
		return t.fail(ctx, err, false)
	}
	t.journal.Switched = true
	if err := t.save(); err != nil {
		return err
	}
	if err := t.afterStart(ctx); err != nil {
		return t.fail(ctx, err, true)
	}
	if _, err := t.awaitHealthy(ctx, t.target, false); err != nil {
		return t.fail(ctx, err, true)
	}
	return t.end(model.StepProbation, "runs "+t.version())
}

// checkCleanStop returns a failure if the service was killed during its stop. That ends the run, because the
// same kill could lose data on every host. Runs that may have to kill an unhealthy instance are exempt.
func (t *turn) checkCleanStop(ctx context.Context) error {
	up := t.Upgrade
	if up.Turn.Back || up.Phase == model.PhaseFinished || pass.AcceptsUnhealthy(up) || slices.Contains(up.Options.Ignore, pass.FindingUnit) {
		return nil
	}
	s, err := t.service(ctx, t.build.Name)
	if s.Killed == "" {
		return err
	}
	return uncleanStop(s.Name, s.Killed)
}

func uncleanStop(service, how string) error {
	return failure(fmt.Sprintf("%s did not stop cleanly (%s), and may have lost data or requests: check it, remove the cause, and start again, or accept that with --ignore unit", service, how))
}

// version returns the version to run after the turn.
func (t *turn) version() string {
	if t.Upgrade.Turn.Back || !kind.Of(t.Upgrade).HasPackage {
		return t.row.From
	}
	return t.build.Version
}

// switchTo makes the service run an image, unless the link shows that it does already. In a restart
// the link does not change, so restartDue decides. A rollback also restarts an instance whose link
// is already restored, because only a faulty instance gets such a turn.
func (t *turn) switchTo(ctx context.Context, image string, restartDue bool) error {
	s, err := t.service(ctx, t.build.Name)
	if err != nil {
		return err
	}
	if s.Switching {
		t.noteResumed(s.Name, &t.journal)
		if err := resultError(t.Host.Resume(ctx, s.Name)); retryable(err) || err != nil && t.journal.Failure == "" {
			return err
		}
		if s, err = t.service(ctx, s.Name); err != nil {
			return err
		}
	}
	restarts := restartDue && !t.journal.Resumed && (!kind.Of(t.Upgrade).HasPackage || t.Upgrade.Turn.Back && !t.journal.Begun)
	if s.Image == image && !restarts {
		if t.journal.Begun && t.journal.Failure == "" {
			return failureOf(s.Failure) // the switch has already ended, under the monitor, the root helper or an earlier process
		}
		return nil
	}
	t.journal.Begun, t.journal.AfterStart = true, true
	if err := t.save(); err != nil && t.journal.Failure == "" { // a revert must not depend on this write
		return err
	}
	err = atCrashPoint("service-switch", func() error { return resultError(t.Host.Switch(ctx, s.Name, image)) })
	t.forget(s.Name)
	if model.KindOf(err) == model.Refused {
		return failure(ledger.Brief(err))
	}
	return err
}

// afterStart runs the after-start command, and clears its pending mark in the journal. A step that is
// resumed after a crash calls afterStart again even if the mark is cleared, so that a crash cannot hide the
// command's failure.
func (t *turn) afterStart(ctx context.Context) error {
	err := t.runAfterStart(ctx, t.build.Name, t.chosenWait())
	if t.journal.AfterStart && !retryable(err) {
		t.journal.AfterStart = false
		_ = t.save() // if this fails, the command runs once more after the turn
	}
	return err
}

// watch runs the instance's probation, and then undrains it.
func (t *turn) watch(ctx context.Context) error {
	if t.journal.Failure != "" {
		return t.recover(ctx)
	}
	if t.row.Boot != t.Self.Boot { // the host may have rebooted
		if err := t.afterStart(ctx); err != nil {
			return t.fail(ctx, err, true)
		}
	}
	in := t.instance(t.build.Name)
	t.mu.Lock()
	in.onTrial = t.onTrial(t.Upgrade, t.build.Name) // set it now, because the monitor may take a second to do so
	t.mu.Unlock()
	o, err := t.probation(ctx, t.target, !t.Upgrade.Turn.Back)
	if err == nil {
		err = t.awaitUndrain(ctx)
	}
	switch {
	case err != nil:
		return t.fail(ctx, err, o.own)
	case t.Upgrade.Turn.Back:
		return t.end(model.StepReverted, "")
	}
	return t.end(model.StepDone, "")
}

// undrain runs the pending undrain command, if any.
func (t *turn) undrain(ctx context.Context) error {
	if t.journal.Undrain == "" {
		return nil
	}
	err := atCrashPoint("service-undrain", func() error {
		return resultError(t.Host.Run(ctx, t.build.Name, t.journal.Undrain, manifest.Undrain))
	})
	if err != nil {
		return err
	}
	t.journal.Undrain = ""
	return t.save()
}

// awaitUndrain repeats a failing undrain until the manifest's timeout.
func (t *turn) awaitUndrain(ctx context.Context) error {
	return t.await(ctx, t.build.Timeout, "undrain to succeed", func() (bool, error) { return false, t.undrain(ctx) })
}
