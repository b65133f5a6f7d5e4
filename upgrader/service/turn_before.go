package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The steps of a turn before the service is stopped.

// Ready requires that the tree is installed and the instance is safe to stop.
// The second check is retried until the turn's deadline.
func (t *turn) Ready(ctx context.Context) error {
	s, err := t.Service(ctx, t.Build.Name)
	if err == nil && !t.Upgrade.Turn.Back {
		err = t.prepareForward(ctx)
	} else if err == nil && !slices.Contains(s.Installed, t.target) {
		err = model.Problemf(model.Refused, "the tree of %s is no longer on its host", t.Row.From)
	} else if err == nil {
		err = t.refuseDrift(ctx)
	}
	if err != nil || !t.has(manifest.SafeToStop) {
		return step.FinalIfRefused(err)
	}
	own, err := t.Monitor.Probe(ctx, t.Build.Name)
	if err != nil || !own.Healthy && !(own.Serves && t.Upgrade.Turn.Back) {
		return err
	}
	if err := t.CheckSafeToStop(ctx, t.Build.Name, "this instance"); err != nil {
		return step.Retry(fmt.Errorf("%s: %w", t.Self.Name, err))
	}
	return nil
}

// prepareForward installs the tree. A host that catches up was not asked about its data in the run, so it asks now.
func (t *turn) prepareForward(ctx context.Context) error {
	up := t.Upgrade
	if err := t.agent.install(ctx, up.Archive); err != nil || up.Phase != model.PhaseFinished {
		return err
	}
	name, err := t.agent.lackingHere(ctx, up, t.Members, t.Build)
	if err != nil {
		return step.Retry(err)
	}
	if name != "" {
		return model.Problemf(model.Refused, "the check of %s finds work here, but none on the other hosts: "+
			"if this host has a database of its own, %s, and upgrade again", name, separateRemedy)
	}
	return nil
}

// refuseDrift refuses to revert a healthy instance whose adopted files were changed locally: a file that
// replaced a link would not be reverted, and files added to the tree would vanish. An unhealthy instance is
// reverted anyway.
func (t *turn) refuseDrift(ctx context.Context) error {
	drift, err := t.Host.Drift(ctx, t.Build.Name)
	if err != nil || len(drift) == 0 {
		return nil // an unreadable tree must not block the revert
	}
	if own, err := t.Monitor.Probe(ctx, t.Build.Name); err != nil || !own.Healthy {
		return err
	}
	return model.Problemf(model.Refused, "was not reverted, because it is healthy and has drift (undo the local changes and roll back "+
		"again; to discard the added files instead, stop the instance first): %s", drift[0])
}

func (t *turn) scope() agent.Scope { return agent.Scope{Services: []string{t.Build.Name}} }

func (t *turn) Expect(ctx context.Context) (agent.Scope, error) {
	t.Before = t.surveyHosts(ctx)
	if why := t.ledEarly(t.Before); why != "" && t.Upgrade.Turn.Back {
		return agent.Scope{}, cmp.Or[error](t.recordPoint(ctx, why), step.Ending{To: model.StepFailed, Reason: "was not reverted"})
	}
	if own := t.Before.ByMember[t.Self.ID]; own.Running != "" && !own.Stale && !t.Upgrade.Turn.Back &&
		manifest.SameVersion(own.Running, t.version()) && !manifest.SameVersion(own.Running, own.Version) {
		return agent.Scope{}, step.Failure(fmt.Sprintf("running-version prints %s while the files are %s, "+
			"so the command does not ask this host's instance: correct that command or the env file", own.Running, own.Version))
	}
	return t.scope(), nil
}

// Admit returns a failure if the last survey or safe-to-stop forbids stopping this instance.
func (t *turn) Admit(ctx context.Context, out agent.Scope) error {
	now := t.Before
	seen := rollout.Observed{Me: t.Self.ID, Members: t.Members, Answered: now.Healthy, Leaders: now.Leaders, Reasons: now.Reasons}
	surveyed := time.Now()
	err := step.FailureOf(rollout.Objection(t.Upgrade, seen))
	if err == nil && now.Healthy[t.Self.ID] {
		err = t.CheckSafeToStop(ctx, t.Build.Name, "this instance")
	}
	return t.NoteGate(out, surveyed, err)
}

// BeforeDrain repeats checks of the run, which may be days old. An upgrade does not repeat the check command, since it has a revert.
func (t *turn) BeforeDrain(ctx context.Context, _ agent.Scope) error {
	if err := t.refuseDependents(ctx); err != nil {
		return err
	}
	if kind.Of(t.Upgrade).HasPackage || !t.Before.Healthy[t.Self.ID] {
		return nil
	}
	return t.RunCurrent(ctx, t.Build.Name, manifest.Check)
}

// refuseDependents returns a failure if systemd would stop another service with this one, since that gets no gate and no drain.
// A rollback goes ahead all the same.
func (t *turn) refuseDependents(ctx context.Context) error {
	all, err := t.Host.Services(ctx)
	if err != nil || len(all) < 2 || t.Upgrade.Turn.Back {
		return err
	}
	in, err := t.Host.Inspect(ctx, t.Build.Name, t.Image)
	if err != nil || len(in.Companions) == 0 {
		return step.FinalIfRefused(err)
	}
	found := slices.DeleteFunc(in.Findings, func(f model.Finding) bool { return f.Name != service.FindingUnit || f.Severity != model.Soft })
	return step.FailureOf(strings.Join(agent.Refusals(found, t.Options), "; "))
}

func (t *turn) leads() bool { return slices.Contains(t.Before.Leaders, t.Self.ID) }

// handsOver reports whether the last survey calls for a hand-over.
func (t *turn) handsOver() bool {
	return t.leads() && t.has(manifest.HandOver) && len(t.Before.Healthy) > 1 && t.HostsOf(t.Build.Name) > 1
}

func (t *turn) BeforeHandOver(ctx context.Context, out agent.Scope) (agent.Scope, error) {
	if err := t.noteNeighbours(ctx); err != nil {
		return out, err
	}
	if !t.handsOver() {
		out = agent.Scope{}
	}
	if service.RollbackRule(t.Upgrade, t.Build.Name) != model.RollbackUntilLeader {
		return out, nil
	}
	return out, t.passPoint(ctx, rollout.Crossing(t.Upgrade, t.leads()))
}

func (t *turn) AfterHandOver(ctx context.Context) error {
	if service.RollbackRule(t.Upgrade, t.Build.Name) == model.RollbackUntilLeader {
		return nil
	}
	return t.passPoint(ctx, rollout.Crossing(t.Upgrade, t.leads()))
}

// recheck returns a failure if the switch may no longer begin. It repeats the gate if the last
// one is too old, as after a long drain, a crash or a lost quorum.
func (t *turn) recheck(ctx context.Context) error {
	s, err := t.Service(ctx, t.Build.Name)
	stage := t.Journal.Stage
	linked := s.Image == t.target && kind.Of(t.Upgrade).HasPackage
	begun := s.Switching || stage == journal.StageResumed || stage == journal.StageSwitched || linked
	if err != nil || begun || t.RecentlyCleared(t.scope()) {
		return err
	}
	t.Before = t.surveyHosts(ctx)
	if t.handsOver() && t.Before.Healthy[t.Self.ID] {
		return step.Failure("it leads " + t.Build.Name + " again")
	}
	if err := t.Admit(ctx, t.scope()); err != nil || !t.mayServeAnew() {
		return err
	}
	return t.DrainOne(ctx, t.Build.Name)
}

// mayServeAnew reports whether the instance of the last survey may have been started since its drain, as by a boot of its host.
func (t *turn) mayServeAnew() bool {
	if process := t.Before.ByMember[t.Self.ID].Process; process != "" {
		return process != t.Journal.Drained
	}
	return t.Row.Boot != t.Self.Boot
}

// passPoint records the point of no return, unless reason is empty. If an operator has requested a stop or a
// rollback meanwhile, it gives the turn back instead.
func (t *turn) passPoint(ctx context.Context, reason string) (err error) {
	if reason == "" {
		return nil
	}
	point := rollout.Point(t.Upgrade, t.Self.ID, reason)
	err = crash.Point("service-point", func() error { return t.Propose(ctx, point.Op, point.Body) })
	if ledger.IgnoreConflict(err) != nil || err == nil {
		return err
	}
	p, err := t.Look()
	if err != nil {
		return err
	}
	if up := p.ByID(t.Upgrade.ID); up != nil && up.NoReturn != nil && !up.Stop {
		return nil
	}
	return t.end(rollout.Yet(t.Upgrade.Turn), "a stop or a rollback was requested before the point of no return")
}
