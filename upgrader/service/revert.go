package service

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func (t *turn) Failed() error { return step.FailureOf(t.Journal.Failure) }

func (t *turn) Undo(ctx context.Context, cause error) error {
	switch {
	case t.Effect == rollout.Arm:
		return t.end(model.StepFailed, cause.Error())
	case t.Effect == rollout.Drain:
		return t.abort(ctx, cause)
	case t.Journal.Failure != "":
		return t.recover(ctx)
	}
	s, err := t.Service(ctx, t.Build.Name)
	if err != nil {
		return err
	}
	t.Journal.Stage = journal.StageFailed
	t.Journal.Failure = cause.Error()
	if s.Image != t.target {
		t.Journal.Stage = journal.StageFailedEarly
	} else if !step.IsBlameless(cause) {
		t.Journal.Fault = t.FaultOf(ctx, s.Name)
		if !t.Upgrade.Turn.Back && kind.Of(t.Upgrade).HasPackage {
			t.Journal.Stage = journal.StageFailedBuild
		}
	}
	t.Log.Warn("the turn of a service has failed", "service", s.Name, "reason", t.Journal.Failure+t.Journal.Fault.Quoted())
	if err := crash.Point("service-fail", t.Save); err != nil {
		return err
	}
	return t.recover(ctx)
}

// abort undrains the instance and fails the turn before the service is stopped.
func (t *turn) abort(ctx context.Context, cause error) error {
	reason := fmt.Sprintf("%v; %s was not stopped", cause, t.Build.Name)
	if err := t.UndrainOne(ctx, t.Build.Name); step.IsFailure(err) {
		reason += ", and is still drained: " + err.Error()
	} else if err != nil {
		return err
	}
	return t.end(model.StepFailed, reason)
}

// recover ends a turn that has failed. It reverts the host if the new tree was started and a
// rollback is still possible.
func (t *turn) recover(ctx context.Context) error {
	reason := t.Journal.Failure
	switch up := t.Upgrade; {
	case up.Turn.Back:
		return t.failRevert(ctx, reason)
	case !kind.Of(up).CanRevert, t.Journal.Stage == journal.StageFailedEarly:
		return t.halt(ctx, reason)
	}
	if past, err := t.pastPoint(ctx); err != nil {
		return err
	} else if past {
		return t.halt(ctx, reason)
	}
	if err := t.admitRevert(ctx); step.IsFailure(err) {
		return t.halt(ctx, fmt.Sprintf("%s; it still serves, and is reverted once it can be spared: %v", reason, err))
	} else if err != nil {
		return err
	}
	t.target = t.Row.Image
	err := t.switchTree(ctx)
	if err == nil {
		err = t.afterStart(ctx)
	}
	if err == nil {
		err = t.BringBack(ctx, false)
	}
	if step.IsFailure(err) {
		end := t.end(model.StepFailed, fmt.Sprintf("%s; the revert to %s failed too: %v", reason, t.Row.From, err))
		end.Fault.Logs = slices.Concat(end.Fault.Logs, t.FaultOf(ctx, t.Build.Name).Logs)
		return end
	} else if err != nil {
		return err
	}
	return t.end(model.StepReverted, reason)
}

// admitRevert is the gate and the hand-over for an instance that has failed its turn, and serves all the same. After a
// failure here, the failed run gives the host another turn for its revert.
func (t *turn) admitRevert(ctx context.Context) error {
	s, err := t.Service(ctx, t.Build.Name)
	if err != nil || s.Switching || s.Image == t.Row.Image {
		return err // the revert has begun
	}
	if serves, err := t.serves(ctx); err != nil || !serves {
		return err
	}
	refusal := t.withdrawAgain(ctx)
	if !step.IsFailure(refusal) {
		return refusal
	}
	if serves, err := t.serves(ctx); err != nil || !serves {
		return err // the instance has died meanwhile, which also fails its commands
	}
	return refusal
}

func (t *turn) serves(ctx context.Context) (bool, error) {
	own, err := t.Monitor.Probe(ctx, t.Build.Name)
	return own.Healthy || own.Serves, err
}

func (t *turn) withdrawAgain(ctx context.Context) error {
	if err := t.checkBudget(ctx); err != nil {
		return err
	}
	if err := t.CheckSafeToStop(ctx, t.Build.Name, "this instance"); err != nil {
		return err
	}
	return t.HandOverService(ctx, t.Build.Name)
}

// checkBudget returns a failure if the other instances of this host's cluster use up max-unavailable.
func (t *turn) checkBudget(ctx context.Context) error {
	peers := t.ClusterOf(t.Build.Name)
	maps.DeleteFunc(peers, func(id string, _ model.Instance) bool {
		return id == t.Self.ID || slices.Contains(t.Options.Exclude, id)
	})
	now := t.Monitor.SurveyEach(ctx, peers).ForRevert(true)
	var out []string
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		if !now.Healthy[id] || t.Upgrade.TurnOf(id) != nil {
			out = append(out, id)
		}
	}
	if ctx.Err() != nil || len(out) < service.MaxUnavailable(t.Upgrade, t.Build.Name) {
		return ctx.Err()
	}
	return step.Failure(t.Build.Name + " is unavailable on " + rollout.Names(out, t.Members))
}

// halt ends the turn and leaves the instance as it is. The monitor undrains it once it is healthy.
func (t *turn) halt(ctx context.Context, reason string) error {
	if _, err := t.Monitor.Probe(ctx, t.Build.Name); err != nil {
		return err
	}
	return t.end(model.StepFailed, reason)
}

// failRevert ends a rollback turn whose instance is unhealthy. A service that needs a quorum cannot be
// healthy until enough of its hosts are reverted, so the rollback continues as long as another unhealthy host
// waits for its turn. The last host must become healthy.
func (t *turn) failRevert(ctx context.Context, reason string) error {
	now := t.surveyHosts(ctx)
	waits := func(row model.Progress) bool {
		healthy, answered := now.Healthy[row.ID]
		return row.Service == t.Build.Name && row.ID != t.Self.ID && row.Step == model.StepReverting && answered && !healthy
	}
	if t.Journal.Stage != journal.StageFailedEarly && slices.ContainsFunc(t.Upgrade.Members, waits) {
		return step.Ending{To: model.StepReverted, Reason: rollout.RevertedUnhealthy, LeftUnhealthy: true}
	}
	return t.end(model.StepFailed, "could not be reverted: "+reason)
}

// pastPoint reports whether the upgrade has passed its point of no return. It asks the other hosts too: an
// upgraded instance may have become the service's leader while the cluster had no quorum to record that.
func (t *turn) pastPoint(ctx context.Context) (bool, error) {
	p, err := t.Look()
	if err != nil {
		return false, err
	}
	if up := p.ByID(t.Upgrade.ID); t.Upgrade.NoReturn != nil || up != nil && up.NoReturn != nil {
		return true, nil
	}
	if in := t.Upgrade.Outage.Instance(t.Self.ID, t.Build.Name); in != nil && t.Upgrade.Outage.Converted() {
		return in.Origin == t.Row.Image, nil // the old version must not start on converted data
	}
	if service.RollbackRule(t.Upgrade, t.Build.Name) != model.RollbackUntilLeader {
		return false, nil
	}
	why := t.ledEarly(t.surveyHosts(ctx))
	if why == "" {
		return false, nil
	}
	return true, t.recordPoint(ctx, why)
}

// ledEarly calls rollout.LedEarly with a fresh survey in place of the members' reports.
func (t *turn) ledEarly(now agent.ProbeAnswers) string {
	members := maps.Clone(t.Members)
	for id, answer := range now.ByMember {
		m := members[id]
		m.Services = []model.Instance{answer.Instance}
		members[id] = m
	}
	return rollout.LedEarly(t.Upgrade, members)
}

func (t *turn) recordPoint(ctx context.Context, why string) error {
	point := rollout.Point(t.Upgrade, "", why)
	return ledger.IgnoreConflict(t.Propose(ctx, point.Op, point.Body))
}
