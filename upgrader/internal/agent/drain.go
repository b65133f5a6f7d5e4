package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The steps of a turn before the service is stopped.

// prepare runs before the turn is claimed. It returns an error unless the tree is installed and the instance
// is safe to stop. The second check is retried until the turn's deadline.
func (t *turn) prepare(ctx context.Context) error {
	s, err := t.service(ctx, t.build.Name)
	if err == nil && !t.Upgrade.Turn.Back {
		err = t.install(ctx, t.Upgrade.Archive)
	} else if err == nil && !slices.Contains(s.Installed, t.target) {
		err = model.Problemf(model.Refused, "the tree of %s is no longer on its host", t.row.From)
	} else if err == nil {
		err = t.refuseDrift(ctx)
	}
	if problem := model.KindOf(err); problem == model.Refused || problem == model.NotFound {
		return t.end(model.StepFailed, ledger.Brief(err))
	}
	if err != nil {
		return err
	}
	if t.has(manifest.SafeToStop) {
		own, err := t.probe(ctx, t.build.Name)
		if err != nil {
			return err
		}
		if err := t.checkSafeToStop(ctx, own.Healthy || own.Serves && t.Upgrade.Turn.Back); isFailure(err) {
			return fmt.Errorf("%s: %v", t.Self.Name, err) // use %v, so that the error is not a failure and the step is retried
		} else if err != nil {
			return err
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.prepared = t.turnKey(t.Upgrade)
	return nil
}

// refuseDrift refuses to revert a healthy instance whose adopted files were changed locally: a file that
// replaced a link would not be reverted, and files added to the tree would vanish. An unhealthy instance is
// reverted anyway.
func (t *turn) refuseDrift(ctx context.Context) error {
	drift, err := t.Host.Drift(ctx, t.build.Name)
	if err != nil || len(drift) == 0 {
		return nil // an unreadable tree must not block the revert
	}
	if own, err := t.probe(ctx, t.build.Name); err != nil || !own.Healthy {
		return err
	}
	return model.Problemf(model.Refused, "was not reverted, because it is healthy and has drift (undo the local changes and roll back again; to discard the added files instead, stop the instance first): %s", drift[0])
}

// checkSafeToStop runs the manifest's safe-to-stop command, unless the instance is unhealthy.
func (t *turn) checkSafeToStop(ctx context.Context, healthy bool) error {
	if !healthy {
		return nil
	}
	err := t.command(ctx, manifest.SafeToStop)
	if isFailure(err) {
		return fmt.Errorf("%s cannot spare this instance now: %w", t.build.Name, err)
	}
	return err
}

// drain probes all hosts again, drains the instance, hands its leadership over, and records the point of no
// return if this turn passes it.
func (t *turn) drain(ctx context.Context) error {
	now := t.surveyHosts(ctx)
	if why := t.ledEarly(now); why != "" && t.Upgrade.Turn.Back {
		return t.refuseRevert(ctx, why)
	}
	if own := now.of[t.Self.ID]; own.Running != "" && !own.Stale && !t.Upgrade.Turn.Back &&
		manifest.SameVersion(own.Running, t.version()) && !manifest.SameVersion(own.Running, own.Version) {
		return t.abort(ctx, failure(fmt.Sprintf("running-version prints %s while the files are %s, so the command does not ask this host's instance: correct that command or the env file", own.Running, own.Version)))
	}
	healthy := now.Healthy[t.Self.ID]
	if err := t.gate(ctx, now); err != nil {
		return t.giveBack(err)
	}
	if healthy && !kind.Of(t.Upgrade).HasPackage { // the checks of the run may be days old, and a restart has no revert
		if err := t.command(ctx, manifest.Check); err != nil {
			return t.abort(ctx, err)
		}
	}
	if err := t.prepareService(ctx); retryable(err) || err != nil && healthy { // a dead instance must not block its own repair
		return t.abort(ctx, err)
	}
	if err := t.handOverFronted(ctx, t.build.Name); retryable(err) || err != nil && healthy {
		return t.abort(ctx, err)
	}

	if t.has(manifest.Drain) || t.has(manifest.Undrain) {
		t.journal.Undrain = t.image
		if err := t.save(); err != nil {
			return err
		}
	}
	err := atCrashPoint("service-drain", func() error { return t.command(ctx, manifest.Drain) })
	if retryable(err) || err != nil && healthy { // an unhealthy instance may be unable to drain, and must still be replaced
		return t.abort(ctx, err)
	}

	if err := t.noteNeighbours(ctx); err != nil {
		return err
	}

	leads := slices.Contains(now.Leaders, t.Self.ID)
	point := rollout.Crossing(t.Upgrade, leads)
	if pass.Rule(t.Upgrade, t.build.Name) == model.RollbackUntilLeader {
		if passed, err := t.passPoint(ctx, point); !passed {
			return err
		}
		point = ""
	}
	if leads && t.has(manifest.HandOver) && len(now.Healthy) > 1 {
		if err := t.handOver(ctx); retryable(err) || err != nil && healthy {
			return t.abort(ctx, err)
		}
	}
	if passed, err := t.passPoint(ctx, point); !passed {
		return err
	}
	return t.end(model.StepLeaving, "")
}

// prepareService waits for the manifest's prepare command, if it has one.
func (t *turn) prepareService(ctx context.Context) error {
	if !t.has(manifest.Prepare) {
		return nil
	}
	return t.awaitPrepared(ctx, t.build.Name, t.build.Image) // in a restart the image is "", which selects each host's current tree
}

// gate returns a failure if a survey or safe-to-stop forbids stopping this instance. Otherwise it sets t.cleared.
func (t *turn) gate(ctx context.Context, now answers) error {
	seen := rollout.Observed{Me: t.Self.ID, Members: t.Members, Answered: now.Healthy, Leaders: now.Leaders, Reasons: now.Reasons}
	surveyed := time.Now()
	err := failureOf(rollout.Objection(t.Upgrade, seen))
	if err == nil {
		err = t.checkSafeToStop(ctx, now.Healthy[t.Self.ID])
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cleared = time.Time{}
	if err == nil {
		t.cleared = surveyed
	}
	return err
}

// recheck returns a failure if the switch may no longer begin. It repeats the gate if the last
// one is too old, as after a long drain, a crash or a lost quorum.
func (t *turn) recheck(ctx context.Context) error {
	s, err := t.service(ctx, t.build.Name)
	t.mu.Lock()
	fresh := time.Since(t.cleared) < answerAge
	t.mu.Unlock()
	begun := s.Switching || t.journal.Resumed || t.journal.Switched || s.Image == t.target && kind.Of(t.Upgrade).HasPackage
	if err != nil || fresh || begun {
		return err
	}
	now := t.surveyHosts(ctx)
	if slices.Contains(now.Leaders, t.Self.ID) && now.Healthy[t.Self.ID] && t.has(manifest.HandOver) && len(now.Healthy) > 1 {
		return failure("it leads " + t.build.Name + " again")
	}
	return t.gate(ctx, now)
}

// giveBack gives up the turn if cause is of type failure. Any other error is returned unchanged.
func (t *turn) giveBack(cause error) error {
	if !isFailure(cause) {
		return cause
	}
	return t.end(rollout.GivenBack(t.Upgrade, t.Self.ID), cause.Error())
}

// abort undrains the instance and fails the turn before the service is stopped. If cause is not
// a failure, it only returns cause.
func (t *turn) abort(ctx context.Context, cause error) error {
	if !isFailure(cause) {
		return cause
	}
	reason := fmt.Sprintf("%v; %s was not stopped", cause, t.build.Name)
	if err := t.undrain(ctx); isFailure(err) {
		reason += ", and is still drained: " + err.Error()
	} else if err != nil {
		return err
	}
	return t.end(model.StepFailed, reason)
}

// passPoint records the point of no return, unless reason is empty. If an operator has requested a stop or a
// rollback meanwhile, it gives the turn back instead.
func (t *turn) passPoint(ctx context.Context, reason string) (passed bool, err error) {
	if reason == "" {
		return true, nil
	}
	point := rollout.Point(t.Upgrade, t.Self.ID, reason)
	err = crash.Point("service-point", func() error { return t.ledger.Propose(ctx, point.Op, point.Body) })
	if ledger.IgnoreConflict(err) != nil || err == nil {
		return err == nil, err
	}
	p, err := t.ledger.Look()
	if err != nil {
		return false, err
	}
	if up := p.ByID(t.Upgrade.ID); up != nil && up.NoReturn != nil && !up.Stop {
		return true, nil
	}
	return false, t.end(rollout.Yet(t.Upgrade.Turn), "a stop or a rollback was requested before the point of no return")
}

// handOver moves the service's leadership to another instance. It first checks that this one still
// leads, so that it never causes a second failover.
func (t *turn) handOver(ctx context.Context) error {
	own, err := t.probe(ctx, t.build.Name)
	if err != nil || !own.Leader {
		return err
	}
	began := time.Now()
	if err := atCrashPoint("service-hand-over", func() error { return t.runHandOver(ctx, t.build.Name, t.image) }); err != nil {
		return err
	}
	leader, err := t.awaitOtherLeader(ctx, t.build.Name, t.build.Timeout)
	if err != nil {
		return err
	}
	took := rollout.Span(time.Since(began).Round(time.Millisecond))
	return ledger.IgnoreConflict(t.ledger.Propose(ctx, fsm.OpUpgradeEvent, fsm.UpgradeEvent{ID: t.Upgrade.ID, Member: t.Self.ID, Leader: leader, Took: took,
		Note: fmt.Sprintf("%s: %s%s in %s", t.Self.Name, rollout.HandedOver, leader, took)}))
}
