package service

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// turn is the job of a service's upgrade, rollback or restart. Its work is a switch, and its undo the switch back.
type turn struct {
	*agent.Turn
	agent.Single
	agent  *Agent
	target string // the image to run after the turn
}

func (a *Agent) newTurn(task *agent.Task) *turn {
	up := task.Upgrade
	t := &turn{agent: a, Single: agent.Single{Build: *up.Archive.Build(up.Pass)}}
	t.Turn = agent.NewTurn(task.OutageOf(&t.Single), t)
	t.Image = service.TargetImage(up, t.Row)
	t.target = t.Image
	if up.Turn.Back {
		t.target = t.Row.Image
	}
	return t
}

// take executes a step with the service's journal.
func (t *turn) take(ctx context.Context) (err error) {
	name := t.Build.Name
	defer t.Monitor.Reserve(name)()
	if t.Journal, err = t.Journals().ReadService(name); err != nil {
		return err
	}
	if key := t.TurnKey(t.Upgrade); t.Journal.Turn != key {
		t.Journal = journal.Service{Turn: key, Undrain: t.Journal.Undrain, AfterStart: t.Journal.AfterStart}
	}
	if _, err = t.Service(ctx, name); err == nil {
		err = t.Execute(ctx)
	}
	if _, gone := t.Service(ctx, name); model.KindOf(gone) == model.NotFound {
		t.Outcome = t.StepTo(t.Row, t.end(model.StepFailed, name+" was released on its host during the upgrade, and is left as it is"))
		return nil
	}
	return err
}

func (t *turn) has(c manifest.Command) bool { return slices.Contains(t.Build.Commands, string(c)) }

func (t *turn) end(to model.Step, reason string) step.Ending {
	return step.Ending{To: to, Reason: reason, Blame: t.Journal.Stage == journal.StageFailedBuild, Fault: t.Journal.Fault}
}

// Perform switches the service to the turn's tree. It needs no quorum, and neither does the revert of an unhealthy version.
func (t *turn) Perform(ctx context.Context) error {
	if err := t.recheck(ctx); err != nil {
		return t.GiveBack(err)
	}
	if err := t.switchTree(ctx); err != nil {
		return err
	}
	if err := t.checkCleanStop(ctx); err != nil {
		return step.Blameless(err)
	}
	t.Journal.Stage = journal.StageSwitched
	if err := t.Save(); err != nil {
		return err
	}
	return t.afterStart(ctx)
}

func (t *turn) Result(context.Context) (string, error) { return "runs " + t.version(), nil }

// checkCleanStop is CheckKilled for the last switch. A rollback and a late host are exempt.
func (t *turn) checkCleanStop(ctx context.Context) error {
	s, err := t.Service(ctx, t.Build.Name)
	if up := t.Upgrade; err != nil || up.Turn.Back || up.Phase == model.PhaseFinished || service.AcceptsUnhealthy(up) {
		return err
	}
	return t.CheckKilled(s.Name, s.Killed)
}

// version returns the version to run after the turn.
func (t *turn) version() string {
	if t.Upgrade.Turn.Back || !kind.Of(t.Upgrade).HasPackage {
		return t.Row.From
	}
	return t.Build.Version
}

// switchTree makes the service run t.target, unless the link shows that it does already. In a restart
// the link does not change, so the stage decides. A rollback also restarts an instance whose link
// is already restored, because only a faulty instance gets such a turn.
func (t *turn) switchTree(ctx context.Context) error {
	s, err := t.Service(ctx, t.Build.Name)
	if err != nil {
		return err
	}
	if s.Switching {
		t.agent.noteResumed(s.Name, &t.Journal)
		if err := step.ResultError(t.Host.Resume(ctx, s.Name)); step.Retryable(err) || err != nil && t.Journal.Failure == "" {
			return err
		}
		if s, err = t.Service(ctx, s.Name); err != nil {
			return err
		}
	}
	stage := t.Journal.Stage
	unswitched := stage == "" || stage == journal.StageSwitching
	restarts := !kind.Of(t.Upgrade).HasPackage && unswitched
	rollsBack := t.Upgrade.Turn.Back && stage == ""
	if s.Image == t.target && !restarts && !rollsBack {
		if stage == journal.StageSwitching || stage == journal.StageResumed {
			return step.FailureOf(s.Failure) // the switch has already ended, under the monitor, the root helper or an earlier process
		}
		return nil
	}
	t.Journal.Stage = cmp.Or(stage, journal.StageSwitching)
	t.Journal.AfterStart = true
	if err := t.Save(); err != nil && t.Journal.Failure == "" { // a revert must not depend on this write
		return err
	}
	switchTo := t.Host.Switch
	if t.Upgrade.Archive.Return && t.target == t.Image && t.target != s.Image {
		switchTo = t.Host.Return
	}
	err = step.AtCrashPoint("service-switch", func() error { return step.ResultError(switchTo(ctx, s.Name, t.target)) })
	t.Monitor.Forget(s.Name)
	return step.FinalIfRefused(err)
}

// afterStart runs the after-start command, and clears its pending mark in the journal. A step that is
// resumed after a crash calls afterStart again even if the mark is cleared, so that a crash cannot hide the
// command's failure.
func (t *turn) afterStart(ctx context.Context) error {
	err := t.RunAfterStart(ctx, t.Build.Name, t.chosenWait())
	if t.Journal.AfterStart && !step.Retryable(err) {
		t.Journal.AfterStart = false
		_ = t.Save() // if this fails, the command runs once more after the turn
	}
	return err
}

func (t *turn) BeforeProbation(ctx context.Context, newProcess bool) error {
	if newProcess {
		if err := t.afterStart(ctx); err != nil {
			return err
		}
	}
	if err := t.checkAfterSwitch(ctx); err != nil {
		return err
	}
	t.Monitor.BeginTrial(t.Upgrade, t.Build.Name)
	return nil
}

// checkAfterSwitch asks the checks once more on the first host. Before the switch, one that runs through systemd or a
// container engine has asked the old code.
func (t *turn) checkAfterSwitch(ctx context.Context) error {
	up := t.Upgrade
	upgraded := func(row model.Progress) bool { return row.Service == t.Build.Name && row.Step == model.StepDone }
	if up.Turn.Back || t.Journal.Failure != "" || slices.ContainsFunc(up.Members, upgraded) {
		return nil
	}
	name, err := t.agent.lackingHere(ctx, up, t.Members, t.Build)
	if err != nil {
		return step.Retry(err)
	}
	if name != "" {
		return step.Failure("the check of " + name + " finds work now that the new version is installed, and found none " +
			"before: let its commands name the new files with $THESEUS_NEW")
	}
	return nil
}

func (*turn) Approve(context.Context, bool) error { return nil }

// chosenWait is HealthWaitOf for this turn. A revert ignores that option.
func (t *turn) chosenWait() time.Duration {
	if t.Upgrade.Turn.Back || t.Journal.Failure != "" {
		return 0
	}
	return agent.HealthWaitOf(t.Upgrade.Options)
}

func (t *turn) HealthWait(context.Context) (time.Duration, error) {
	return cmp.Or(t.chosenWait(), t.Build.Timeout), nil
}

// Observe returns a failure unless this instance is healthy and runs t.target. With others set, it also requires
// the health of the instances on other hosts, and of this host's other services (the neighbours).
func (t *turn) Observe(ctx context.Context, others bool) (agent.Observation, error) {
	r, err := t.observeService(ctx, others)
	if others && err == nil {
		r.Starting, err = t.checkNeighbours(ctx)
	}
	return agent.Observation{Reading: r, Running: map[string]agent.Reading{t.Build.Name: r}}, err
}

// observeService is like Observe, but ignores this host's other services. In a wave it uses the other hosts'
// recorded reports, because if every host in the wave probed all others, the number of requests would be
// quadratic.
func (t *turn) observeService(ctx context.Context, others bool) (agent.Reading, error) {
	if others && t.Upgrade.Turn.Wave == 0 {
		now := t.surveyHosts(ctx)
		r := now.ByMember[t.Self.ID].Reading
		if err := cmp.Or(now.Silent[t.Self.ID], r.Check(t.target)); err != nil {
			return r, err
		}
		return r, t.checkOthers(t.Upgrade, now.Survey)
	}
	r, err := t.Monitor.Probe(ctx, t.Build.Name)
	if err = cmp.Or(err, r.Check(t.target)); err != nil || !others {
		return r, err
	}
	p, err := t.Look()
	if err != nil || p.ByID(t.Upgrade.ID) == nil {
		return r, err
	}
	reported := drive.Survey{Healthy: map[string]bool{}, Reasons: map[string]string{}}
	for id, m := range p.Members {
		if in := m.Instance(t.Build.Name); in != nil {
			reported.Healthy[id], reported.Reasons[id] = in.Healthy, in.Reason
		}
	}
	return r, t.checkOthers(p.ByID(t.Upgrade.ID), reported)
}

// checkOthers returns a failure if unhealthy instances on hosts without a turn use up max-unavailable
// and the run has not accepted them. Unreachable members do not count; the next turn waits for them.
func (t *turn) checkOthers(up *model.Upgrade, now drive.Survey) error {
	accepted := service.AcceptsUnhealthy(up) || up.Phase == model.PhaseFinished
	spare := service.MaxUnavailable(up, t.Build.Name)
	for _, row := range up.Members {
		healthy, answered := now.Healthy[row.ID]
		exempt := !rollout.Included(row) || accepted && !rollout.Finished(row)
		if row.Service != t.Build.Name || !answered || healthy || exempt || up.TurnOf(row.ID) != nil {
			continue
		}
		if p, err := t.Look(); err == nil && p.InTurn(row.ID, up) { // as in the patch of another cluster
			continue
		}
		if spare--; spare == 0 {
			return step.Blameless(step.Failure(fmt.Sprintf("%s is not healthy on %s: %s", t.Build.Name, t.Members[row.ID].Name,
				now.Reasons[row.ID])))
		}
	}
	return nil
}

// noteResumed is called before an unfinished switch is resumed.
func (a *Agent) noteResumed(service string, j *journal.Service) {
	if j.Stage == journal.StageSwitching {
		j.Stage = journal.StageResumed
		_ = a.Journals().WriteService(service, *j) // the service may be down and must start; a failure costs one more restart
	}
}

func (t *turn) surveyHosts(ctx context.Context) agent.ProbeAnswers {
	peers := t.ClusterOf(t.Build.Name)
	asked := maps.Clone(peers)
	if !t.Upgrade.Options.Beside() {
		maps.Copy(asked, agent.InstancesOf(t.Members, t.Build.Name))
	}
	now := t.Monitor.SurveyEach(ctx, asked).ForRevert(t.Upgrade.Turn.Back)
	now.Leaders = slices.DeleteFunc(now.Leaders, func(id string) bool { return peers[id].Service != asked[id].Service })
	return now
}
