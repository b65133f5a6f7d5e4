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

// prepare makes sure, before the claim, that the tree is there and that the service can spare
// this instance. It waits for the latter until the deadline of the turn.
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
		if why, err := t.needed(ctx, own.Healthy || own.Serves && t.Upgrade.Turn.Back); err != nil {
			return err
		} else if why != "" {
			return fmt.Errorf("%s: %s", t.Self.Name, why)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.prepared = t.turnKey(t.Upgrade)
	return nil
}

// refuseDrift refuses to revert a healthy instance with drift: a replaced link would keep its files,
// and files that were added to its tree would vanish. An unhealthy one has nothing to lose.
func (t *turn) refuseDrift(ctx context.Context) error {
	drift, err := t.Host.Drift(ctx, t.build.Name)
	if err != nil || len(drift) == 0 {
		return nil // a tree that cannot be read is a reason to leave it
	}
	if own, err := t.probe(ctx, t.build.Name); err != nil || !own.Healthy {
		return err
	}
	return model.Problemf(model.Refused, "was not reverted, because it is healthy and has drift (undo that and roll back again; to give up added files instead, stop the instance first): %s", drift[0])
}

// needed says why the service cannot spare this instance. An unhealthy one is not asked for.
func (t *turn) needed(ctx context.Context, healthy bool) (why string, err error) {
	if !healthy {
		return "", nil
	}
	failure, err := t.command(ctx, manifest.SafeToStop)
	if failure != "" {
		why = t.build.Name + " cannot spare this instance now: " + failure
	}
	return why, err
}

// drain asks all hosts again, drains the instance, hands its leadership over, and records the
// point of no return if this turn passes it.
func (t *turn) drain(ctx context.Context) error {
	now := t.surveyHosts(ctx)
	if why := t.ledEarly(now); why != "" && t.Upgrade.Turn.Back {
		return t.refuseRevert(ctx, why)
	}
	if own := now.of[t.Self.ID]; own.Running != "" && !own.Stale && !t.Upgrade.Turn.Back &&
		manifest.SameVersion(own.Running, t.version()) && !manifest.SameVersion(own.Running, own.Version) {
		return t.untouched(ctx, fmt.Sprintf("running-version prints %s while the files are %s, so it does not ask this host's instance: correct it or the env file", own.Running, own.Version))
	}
	why := t.objection(now)
	if why == "" {
		var err error
		if why, err = t.needed(ctx, now.Healthy[t.Self.ID]); err != nil {
			return err
		}
	}
	if why != "" {
		return t.end(rollout.GivenBack(t.Upgrade, t.Self.ID), why)
	}

	if t.has(manifest.Drain) || t.has(manifest.Undrain) {
		t.journal.Undrain = t.image
		if err := t.save(); err != nil {
			return err
		}
	}
	var failure string
	err := crash.Point("service-drain", func() (err error) {
		failure, err = t.command(ctx, manifest.Drain)
		return err
	})
	if err != nil {
		return err
	}
	if failure != "" && now.Healthy[t.Self.ID] { // an unhealthy instance may be unable to drain, and must still be replaced
		return t.untouched(ctx, failure)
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
		if failure, err := t.handOver(ctx); err != nil {
			return err
		} else if failure != "" && now.Healthy[t.Self.ID] {
			return t.untouched(ctx, failure)
		}
	}
	if passed, err := t.passPoint(ctx, point); !passed {
		return err
	}
	return t.end(model.StepLeaving, "")
}

// objection says why this instance may not be stopped, by a survey. It notes when it had none.
func (t *turn) objection(now answers) string {
	why := rollout.Objection(t.Upgrade, rollout.Observed{Me: t.Self.ID, Members: t.Members, Answered: now.Healthy, Leaders: now.Leaders, Reasons: now.Reasons})
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.cleared = (time.Time{}); why == "" {
		t.cleared = time.Now()
	}
	return why
}

// stale says why the switch may not begin any more. A long drain, a crash or a lost quorum may
// lie between the last survey and the switch, and then the hosts are asked again.
func (t *turn) stale(ctx context.Context) (why string, err error) {
	s, err := t.service(ctx, t.build.Name)
	t.mu.Lock()
	fresh := time.Since(t.cleared) < answerAge
	t.mu.Unlock()
	begun := s.Switching || t.journal.Switched || s.Image == t.target && kind.Of(t.Upgrade).HasPackage
	if err != nil || fresh || begun {
		return "", err
	}
	now := t.surveyHosts(ctx)
	if slices.Contains(now.Leaders, t.Self.ID) && now.Healthy[t.Self.ID] && t.has(manifest.HandOver) && len(now.Healthy) > 1 {
		return "it leads " + t.build.Name + " again", nil
	}
	return t.objection(now), nil
}

// untouched fails a turn before the service was stopped.
func (t *turn) untouched(ctx context.Context, failure string) error {
	reason := fmt.Sprintf("%s; %s was not stopped", failure, t.build.Name)
	if failure, err := t.undrain(ctx); err != nil {
		return err
	} else if failure != "" {
		reason += ", and is still drained: " + failure
	}
	return t.end(model.StepFailed, reason)
}

// passPoint records the point of no return for a reason, if there is one. If an operator has
// asked for a stop or a rollback meanwhile, the turn is given back instead.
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

// handOver has another instance lead. It asks first whether this one still does, so that it
// never causes a second failover.
func (t *turn) handOver(ctx context.Context) (failure string, err error) {
	own, err := t.probe(ctx, t.build.Name)
	if err != nil || !own.Leader {
		return "", err
	}
	began := time.Now()
	err = crash.Point("service-hand-over", func() (err error) {
		failure, err = t.command(ctx, manifest.HandOver)
		return err
	})
	if failure != "" || err != nil {
		return failure, err
	}
	var leader string
	why, err := t.await(ctx, t.build.Timeout, "another instance to lead", func() (string, bool, error) {
		now := t.surveyHosts(ctx)
		if len(now.Leaders) != 1 || now.Leaders[0] == t.Self.ID {
			return "no other instance leads alone", false, nil
		}
		leader = t.Members[now.Leaders[0]].Name
		return "", false, nil
	})
	if why != "" || err != nil {
		return fmt.Sprintf("hand-over: %s after %s", why, rollout.Span(t.build.Timeout)), err
	}
	took := rollout.Span(time.Since(began).Round(time.Millisecond))
	return "", ledger.IgnoreConflict(t.ledger.Propose(ctx, fsm.OpUpgradeEvent, fsm.UpgradeEvent{ID: t.Upgrade.ID, Member: t.Self.ID, Leader: leader, Took: took,
		Note: fmt.Sprintf("%s: %s%s in %s", t.Self.Name, rollout.HandedOver, leader, took)}))
}
