package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// turn is the job of a service's upgrade, rollback or restart. Its work is a switch, and its undo the switch back.
type turn struct {
	executor
	build   model.ServiceBuild
	image   string // the package's image, whose manifest has the commands of this turn
	target  string // the image to run after the turn
	journal journal
	before  answers // the last survey before the stop
}

func newTurn(w worker) *turn {
	up := w.Upgrade
	t := &turn{build: *up.Archive.Build(up.Pass)}
	t.executor = executor{&outage{worker: w, options: up.Options, only: t}, *up.Member(w.Self.ID), t}
	t.image = pass.Target(up, t.row)
	t.target = t.image
	if up.Turn.Back {
		t.target = t.row.Image
	}
	return t
}

// take executes a step with the service's journal.
func (t *turn) take(ctx context.Context) (err error) {
	name := t.build.Name
	in := t.instance(name)
	in.busy.Lock()
	defer in.busy.Unlock()
	if t.journal, err = t.readJournal(name); err != nil {
		return err
	}
	if key := t.turnKey(t.Upgrade); t.journal.Turn != key {
		t.journal = journal{Turn: key, Undrain: t.journal.Undrain, AfterStart: t.journal.AfterStart}
	}
	if _, err = t.service(ctx, name); err == nil {
		err = t.execute(ctx)
	}
	if _, gone := t.service(ctx, name); model.KindOf(gone) == model.NotFound {
		t.outcome = t.stepTo(t.row, t.end(model.StepFailed, name+" was released on its host during the upgrade, and is left as it is"))
		return nil
	}
	return err
}

func (t *turn) save() error { return t.writeJournal(t.build.Name, t.journal) }

func (t *turn) has(c manifest.Command) bool { return slices.Contains(t.build.Commands, string(c)) }

func (t *turn) end(to model.Step, reason string) ending {
	return ending{to: to, reason: reason, blame: t.journal.Stage == stageFailedBuild}
}

// perform switches the service to the turn's tree. It needs no quorum, and neither does the revert of an unhealthy version.
func (t *turn) perform(ctx context.Context) error {
	if err := t.recheck(ctx); err != nil {
		return t.giveBack(err)
	}
	if err := t.switchTree(ctx); err != nil {
		return err
	}
	if err := t.checkCleanStop(ctx); err != nil {
		return blameless{err}
	}
	t.journal.Stage = stageSwitched
	if err := t.save(); err != nil {
		return err
	}
	return t.afterStart(ctx)
}

func (t *turn) result(context.Context) (string, error) { return "runs " + t.version(), nil }

// checkCleanStop is checkKilled for the last switch. A rollback and a late host are exempt.
func (t *turn) checkCleanStop(ctx context.Context) error {
	s, err := t.service(ctx, t.build.Name)
	if up := t.Upgrade; err != nil || up.Turn.Back || up.Phase == model.PhaseFinished || pass.AcceptsUnhealthy(up) {
		return err
	}
	return t.checkKilled(s.Name, s.Killed)
}

// version returns the version to run after the turn.
func (t *turn) version() string {
	if t.Upgrade.Turn.Back || !kind.Of(t.Upgrade).HasPackage {
		return t.row.From
	}
	return t.build.Version
}

// switchTree makes the service run t.target, unless the link shows that it does already. In a restart
// the link does not change, so the stage decides. A rollback also restarts an instance whose link
// is already restored, because only a faulty instance gets such a turn.
func (t *turn) switchTree(ctx context.Context) error {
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
	stage := t.journal.Stage
	restarts := !kind.Of(t.Upgrade).HasPackage && (stage == "" || stage == stageSwitching) || t.Upgrade.Turn.Back && stage == ""
	if s.Image == t.target && !restarts {
		if stage == stageSwitching || stage == stageResumed {
			return failureOf(s.Failure) // the switch has already ended, under the monitor, the root helper or an earlier process
		}
		return nil
	}
	t.journal.Stage = cmp.Or(stage, stageSwitching)
	t.journal.AfterStart = true
	if err := t.save(); err != nil && t.journal.Failure == "" { // a revert must not depend on this write
		return err
	}
	err = atCrashPoint("service-switch", func() error { return resultError(t.Host.Switch(ctx, s.Name, t.target)) })
	t.forget(s.Name)
	return finalIfRefused(err)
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

func (t *turn) beforeProbation(ctx context.Context, newProcess bool) error {
	if newProcess {
		if err := t.afterStart(ctx); err != nil {
			return err
		}
	}
	in := t.instance(t.build.Name)
	t.mu.Lock()
	defer t.mu.Unlock()
	in.onTrial = t.onTrial(t.Upgrade, t.build.Name) // set it now, because the monitor may take a second to do so
	return nil
}

func (*turn) approve(context.Context, bool) error { return nil }

// chosenWait is healthWaitOf for this turn. A revert ignores that option.
func (t *turn) chosenWait() time.Duration {
	if t.Upgrade.Turn.Back || t.journal.Failure != "" {
		return 0
	}
	return healthWaitOf(t.Upgrade.Options)
}

func (t *turn) healthWait(context.Context) (time.Duration, error) {
	return cmp.Or(t.chosenWait(), t.build.Timeout), nil
}

// observe returns a failure unless this instance is healthy and runs t.target. With others set, it also requires
// the health of the instances on other hosts, and of this host's other services (the neighbours).
func (t *turn) observe(ctx context.Context, others bool) (observation, error) {
	r, err := t.observeService(ctx, others)
	if others && err == nil {
		r.Starting, err = t.checkNeighbours(ctx)
	}
	return observation{r, map[string]reading{t.build.Name: r}}, err
}

// observeService is like observe, but ignores this host's other services. In a wave it uses the other hosts'
// recorded reports, because if every host in the wave probed all others, the number of requests would be
// quadratic.
func (t *turn) observeService(ctx context.Context, others bool) (reading, error) {
	if others && t.Upgrade.Turn.Wave == 0 {
		now := t.surveyHosts(ctx)
		r := now.of[t.Self.ID].reading
		if err := cmp.Or(now.silent[t.Self.ID], r.check(t.target)); err != nil {
			return r, err
		}
		return r, t.checkOthers(t.Upgrade, now.Survey)
	}
	r, err := t.probe(ctx, t.build.Name)
	if err = cmp.Or(err, r.check(t.target)); err != nil || !others {
		return r, err
	}
	p, err := t.ledger.Look()
	if err != nil || p.ByID(t.Upgrade.ID) == nil {
		return r, err
	}
	reported := drive.Survey{Healthy: map[string]bool{}, Reasons: map[string]string{}}
	for id, m := range p.Members {
		if in := m.Instance(t.build.Name); in != nil {
			reported.Healthy[id], reported.Reasons[id] = in.Healthy, in.Reason
		}
	}
	return r, t.checkOthers(p.ByID(t.Upgrade.ID), reported)
}

// checkOthers returns a failure if unhealthy instances on hosts without a turn use up max-unavailable
// and the run has not accepted them. Unreachable members do not count; the next turn waits for them.
func (t *turn) checkOthers(up *model.Upgrade, now drive.Survey) error {
	accepted := pass.AcceptsUnhealthy(up) || up.Phase == model.PhaseFinished
	spare := pass.MaxUnavailable(up, t.build.Name)
	for _, row := range up.Members {
		healthy, answered := now.Healthy[row.ID]
		exempt := !rollout.Included(row) || accepted && !rollout.Finished(row)
		if row.Service != t.build.Name || !answered || healthy || exempt || up.TurnOf(row.ID) != nil {
			continue
		}
		if spare--; spare == 0 {
			return blameless{failure(fmt.Sprintf("%s is not healthy on %s: %s", t.build.Name, t.Members[row.ID].Name, now.Reasons[row.ID]))}
		}
	}
	return nil
}
