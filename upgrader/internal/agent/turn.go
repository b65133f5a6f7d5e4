package agent

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/host"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// turn is the turn of this host, for the time of one task. A step that returns an error is
// tried again; a step that has come to an end sets the task's outcome.
type turn struct {
	*Agent
	*task
	row     model.Progress
	build   model.ServiceBuild
	image   string // whose manifest has the commands of this turn: that of the package
	target  string // the image that is to run after it
	journal journal
}

// inTurn returns the work of a task that does one step of this host's turn.
func (a *Agent) inTurn(step func(*turn, context.Context) error) func(context.Context, *task) error {
	return func(ctx context.Context, of *task) error {
		up := of.Upgrade
		t := &turn{Agent: a, task: of, row: *up.Member(a.Self.ID), build: *up.Archive.Build(up.Pass)}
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
			t.journal = journal{Turn: a.turnKey(up), Undrain: old.Undrain}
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

// command runs a command of the package's manifest, and returns its failure.
func (t *turn) command(ctx context.Context, c manifest.Command) (failure string, err error) {
	if !t.has(c) {
		return "", nil
	}
	r, err := t.Host.Run(ctx, t.build.Name, t.image, c)
	if err == nil {
		err = ctx.Err()
	}
	return r.Failure, err
}

// end sets the next step of this host as the outcome.
func (t *turn) end(to model.Step, reason string) error {
	note := t.Self.Name + ": " + string(to)
	if reason != "" {
		note += ": " + reason
	}
	up := t.Upgrade
	t.outcome = rollout.Action{Op: fsm.OpTurnStep, Body: fsm.TurnStep{ID: up.ID, Member: t.Self.ID, Attempt: t.row.Attempt,
		From: t.row.Step, To: to, Boot: t.Self.Boot, Reason: reason, Note: note, Failed: t.journal.Blame}}
	return nil
}

// swap switches the service to the turn's tree, and waits for its first good health. It needs
// no quorum, and neither does the revert of a version that fails here.
func (t *turn) swap(ctx context.Context) error {
	if t.journal.Failure != "" {
		return t.recover(ctx)
	}
	if why, err := t.stale(ctx); err != nil {
		return err
	} else if why != "" {
		return t.end(rollout.GivenBack(t.Upgrade, t.Self.ID), why)
	}
	failure, err := t.switchTo(ctx, t.target, !t.journal.Switched)
	if err != nil {
		return err
	}
	if failure != "" {
		return t.fail(ctx, failure, true)
	}
	if why, err := t.killed(ctx); err != nil {
		return err
	} else if why != "" {
		return t.fail(ctx, why, false)
	}
	t.journal.Switched = true
	if err := t.save(); err != nil {
		return err
	}
	if l, err := t.awaitGood(ctx, t.target, false); err != nil {
		return err
	} else if l.why != "" {
		return t.fail(ctx, l.why, true)
	}
	return t.end(model.StepProbation, "runs "+t.version())
}

// killed describes a stop that was cut short. That ends the run, or each host might lose data in turn.
// An unhealthy instance may have to be killed.
func (t *turn) killed(ctx context.Context) (why string, err error) {
	up := t.Upgrade
	if up.Turn.Back || up.Phase == model.PhaseFinished || pass.AcceptsUnhealthy(up) || slices.Contains(up.Options.Ignore, pass.FindingUnit) {
		return "", nil
	}
	s, err := t.service(ctx, t.build.Name)
	if s.Killed == "" {
		return "", err
	}
	return fmt.Sprintf("%s did not stop cleanly (%s), and may have lost data or requests: check it, remove the cause, and start again, or accept that with --ignore unit", s.Name, s.Killed), nil
}

// version is the one that is to run after the turn.
func (t *turn) version() string {
	if t.Upgrade.Turn.Back || !kind.Of(t.Upgrade).HasPackage {
		return t.row.From
	}
	return t.build.Version
}

// switchTo has the service run an image. The link decides whether that was done before, except
// in a restart, where again says whether it is still due. A rollback restarts an instance whose link is back
// already, because only a faulty one gets that turn.
func (t *turn) switchTo(ctx context.Context, image string, again bool) (failure string, err error) {
	s, err := t.service(ctx, t.build.Name)
	if err != nil {
		return "", err
	}
	var r host.Result
	if s.Switching {
		if r, err = t.Host.Resume(ctx, s.Name); err != nil || r.Failure != "" && t.journal.Failure == "" {
			return r.Failure, err
		}
		if s, err = t.service(ctx, s.Name); err != nil {
			return "", err
		}
	}
	restarts := again && (!kind.Of(t.Upgrade).HasPackage || t.Upgrade.Turn.Back && !t.journal.Begun)
	if s.Image == image && !restarts {
		if t.journal.Begun && t.journal.Failure == "" {
			return s.Failure, nil // the monitor, the root helper or an earlier process saw the switch end
		}
		return "", nil
	}
	if t.journal.Failure == "" { // a revert must not depend on this write
		t.journal.Begun = true
		if err := t.save(); err != nil {
			return "", err
		}
	}
	err = crash.Point("service-switch", func() (err error) {
		r, err = t.Host.Switch(ctx, s.Name, image)
		return err
	})
	t.forget(s.Name)
	if model.KindOf(err) == model.Refused {
		return ledger.Brief(err), nil
	}
	return r.Failure, err
}

// watch holds the instance on probation, and undrains it.
func (t *turn) watch(ctx context.Context) error {
	if t.journal.Failure != "" {
		return t.recover(ctx)
	}
	in := t.instance(t.build.Name)
	t.mu.Lock()
	in.onTrial = t.onTrial(t.Upgrade, t.build.Name) // the monitor may be a second late
	t.mu.Unlock()
	l, err := t.probation(ctx, t.target, !t.Upgrade.Turn.Back)
	if err != nil {
		return err
	}
	failure := l.why
	if failure == "" {
		if failure, err = t.undrainInTime(ctx); err != nil {
			return err
		}
	}
	switch {
	case failure != "":
		return t.fail(ctx, failure, l.own)
	case t.Upgrade.Turn.Back:
		return t.end(model.StepReverted, "")
	}
	return t.end(model.StepDone, "")
}

// undrain runs the undrain that is owed, if any.
func (t *turn) undrain(ctx context.Context) (failure string, err error) {
	if t.journal.Undrain == "" {
		return "", nil
	}
	var r host.Result
	err = crash.Point("service-undrain", func() (err error) {
		r, err = t.Host.Run(ctx, t.build.Name, t.journal.Undrain, manifest.Undrain)
		return err
	})
	if r.Failure != "" || err != nil {
		return r.Failure, err
	}
	t.journal.Undrain = ""
	return "", t.save()
}

func (t *turn) undrainInTime(ctx context.Context) (failure string, err error) {
	return t.await(ctx, t.build.Timeout, "undrain to succeed", func() (string, bool, error) {
		failure, err := t.undrain(ctx)
		return failure, false, err
	})
}
