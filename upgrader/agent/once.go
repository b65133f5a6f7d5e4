package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file has the commands that run once for a whole service: prepare, unprepare and finalize. The records say
// which are due. The cluster's leader has a healthy host run them, so they depend on no particular host.

// pathOnce asks a member to run a onceCommand.
const pathOnce = "/service/once"

// retryPolls is the pause before a failed prepare or unprepare is repeated, in units of Config.Poll.
const retryPolls = 10

type onceCommand struct {
	Service string           `json:"service"`
	Command manifest.Command `json:"command"`
	Image   string           `json:"image,omitempty"` // the tree whose manifest has the command; "" means the host's current tree
	Cluster string           `json:"cluster,omitempty"`
}

func (c onceCommand) key() string { return strings.TrimSuffix(c.Service+"/"+c.Cluster, "/") }

// preparationOf returns the preparation of one cluster of a service, or the zero value.
func preparationOf(p ledger.Picture, service, cluster string) model.Preparation {
	for _, prep := range p.Preparations {
		if prep.Service == service && prep.Cluster == cluster {
			return prep
		}
	}
	return model.Preparation{}
}

// dueCommands returns the commands that the records ask for, at most one for each cluster of a service.
func dueCommands(p ledger.Picture) map[string]onceCommand {
	due := map[string]onceCommand{}
	for _, prep := range p.Preparations {
		c := onceCommand{Service: prep.Service, Command: manifest.Prepare, Image: prep.Image, Cluster: prep.Cluster}
		switch prep.Step {
		case model.PreparationRequested:
			due[c.key()] = c
		case model.PreparationUndoing:
			c.Command = manifest.Unprepare
			due[c.key()] = c
		}
	}
	for _, up := range p.Runs {
		if !up.Finalizing() {
			continue
		}
		service := service.Unfinalized(up)
		busy := func(prep model.Preparation) bool {
			runs := prep.Step == model.PreparationRequested || prep.Step == model.PreparationUndoing
			return prep.Service == service && !prep.Stuck() && runs
		}
		if !slices.ContainsFunc(p.Preparations, busy) {
			due[service] = onceCommand{Service: service, Command: manifest.Finalize, Image: up.Archive.Build(service).Image}
		}
	}
	return due
}

// RunOnce starts the prepare, unprepare and finalize commands that are due, if this member leads. The main loop
// calls it in each iteration.
func (e *Executor) RunOnce(ctx context.Context, p ledger.Picture, leading bool) (acted bool, err error) {
	var due map[string]onceCommand
	if leading {
		due = dueCommands(p)
	}
	for service, t := range e.onceTasks {
		// Forget an ended task after a delay, so that its command runs again if it is still due.
		if t.Stage == fmt.Sprint(due[service]) && (t.Running() || time.Since(t.Ended) < retryPolls*e.Poll) {
			continue
		}
		if t.Discard() {
			delete(e.onceTasks, service)
		}
	}
	for _, service := range slices.Sorted(maps.Keys(due)) {
		if c := due[service]; e.onceTasks[service] == nil {
			work := func(ctx context.Context, t *Task) error { return t.runOnce(ctx, c) }
			e.onceTasks[service] = e.StartTask(ctx, p, p.OfService(c.Service), "", fmt.Sprint(c), work)
		}
	}
	for _, service := range slices.Sorted(maps.Keys(e.onceTasks)) {
		if t := e.onceTasks[service]; !t.Running() && !t.Used && t.Outcome.Op != "" {
			err := ledger.IgnoreConflict(e.Propose(ctx, t.Outcome.Op, t.Outcome.Body))
			t.Used = err == nil
			return true, err
		}
	}
	for _, prep := range p.Preparations {
		if from := prep.Step; leading && from != model.PreparationUndoing && !fsm.PreparationNeeded(prep, p.Estate(), p.Cluster.Level) {
			prep.Step, prep.Failure = model.PreparationUndoing, ""
			return true, ledger.IgnoreConflict(e.Propose(ctx, fsm.OpServicePrepare, fsm.ServicePrepare{From: from, To: prep}))
		}
	}
	return false, nil
}

// runOnce runs a command on one host, and sets its result as the task's outcome.
func (t *Task) runOnce(ctx context.Context, c onceCommand) error {
	id, err := t.runOnOneHost(ctx, c)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	failed, note := "", ""
	if err != nil {
		failed = fmt.Sprintf("%s on %s: %s", c.Service, cmp.Or(t.Members[id].Name, "its hosts"), ledger.Brief(err))
		t.Log.Warn("a command of a service has failed", "command", c.Command, "reason", failed)
	} else if id != "" {
		note = fmt.Sprintf("%s: ran %s of %s", t.Members[id].Name, c.Command, c.Service)
	}
	if up := t.Upgrade; c.Command == manifest.Finalize {
		if failed != "" {
			failed += "; nothing was reverted: fix the cause, and repeat finalize with `" + kind.Command(up, "start") + "`"
			note = string(model.PhaseFailed) + ": " + failed
		}
		t.Outcome = rollout.Action{Op: fsm.OpServiceFinalize,
			Body: fsm.ServiceFinalize{ID: up.ID, Run: up.Runs, Service: c.Service, Failure: failed, Note: note}}
		return nil
	}
	old := preparationOf(t.Picture, c.Service, c.Cluster)
	next := old
	switch next.Member, next.Failure = id, failed; {
	case c.Command == manifest.Prepare && failed == "":
		next.Step = model.PreparationDone
	case c.Command == manifest.Prepare:
		next.Step = model.PreparationFailed
	case failed == "":
		next.Step = ""
	case !old.Stuck():
		note = "unprepare is retried: " + failed
	}
	if next != old {
		t.Outcome = rollout.Action{Op: fsm.OpServicePrepare, Body: fsm.ServicePrepare{From: old.Step, To: next, Note: note}}
	}
	return nil
}

// runOnOneHost runs a command on the first host that can be asked, and returns its member's ID. It prefers healthy
// instances, and among them those that run the command's tree, as finalize must. The ID is "" if no host has the
// command.
func (t *Task) runOnOneHost(ctx context.Context, c onceCommand) (id string, err error) {
	members := t.membersFor(c)
	now := t.Monitor.Survey(ctx, members, c.Service)
	hosts := slices.DeleteFunc(slices.Collect(maps.Values(members)), func(m model.Member) bool {
		in := m.Instance(c.Service)
		if answer, answered := now.ByMember[m.ID]; answered {
			in = &answer.Instance
		}
		if in == nil {
			return true
		}
		lacksCommand := c.Image == "" && !slices.Contains(in.Commands, string(c.Command))
		lacksTree := c.Command == manifest.Finalize && in.Image != c.Image
		return lacksCommand || lacksTree
	})
	if len(hosts) == 0 && c.Command != manifest.Unprepare {
		return "", step.Failure("no host has a manifest with " + string(c.Command))
	}
	preference := func(m model.Member) int {
		answer, answered := now.ByMember[m.ID]
		return slices.Index([]bool{answer.Healthy && answer.Image == c.Image, answer.Healthy, answered, true}, true)
	}
	slices.SortFunc(hosts, func(x, y model.Member) int {
		return cmp.Or(cmp.Compare(preference(x), preference(y)), cmp.Compare(x.Name, y.Name))
	})
	for _, m := range hosts {
		var reason string
		refusal := now.Silent[m.ID]
		if refusal == nil {
			refusal = t.Monitor.CallHost(ctx, m.ID, max(m.Instance(c.Service).Timeout, t.packageTimeout(c.Service)), pathOnce, c, &reason)
		}
		if refusal == nil {
			return m.ID, step.FailureOf(reason)
		}
		if err == nil {
			id, err = m.ID, fmt.Errorf("%s could not be run: %w", c.Command, peer.Silence(refusal))
		}
	}
	return id, err
}

// membersFor returns the members that may run a command: those that are known to be in its cluster, or else those that may be.
func (t *Task) membersFor(c onceCommand) map[string]model.Member {
	certain, possible := map[string]model.Member{}, map[string]model.Member{}
	for id, m := range t.Members {
		in := m.Instance(c.Service)
		if in == nil || !in.InCluster(c.Cluster) || c.Command == manifest.Finalize && !t.Upgrade.Options.Selects(id) {
			continue
		}
		possible[id] = m
		if in.Cluster == c.Cluster && c.Command != manifest.Finalize {
			certain[id] = m
		}
	}
	if len(certain) > 0 {
		return certain
	}
	return possible
}

// packageTimeout returns the timeout of a service in the package on record, or 0.
func (t *Task) packageTimeout(service string) time.Duration {
	if up := t.Upgrade; up != nil && up.Archive.Build(service) != nil {
		return up.Archive.Build(service).Timeout
	}
	return 0
}

// answerOnce runs a onceCommand, and answers with its failure or "". It refuses a command that is not due, such
// as one sent by a former leader.
func (e *Executor) answerOnce(ctx context.Context, c onceCommand) (string, error) {
	if err := e.Cluster.ReadIndex(ctx); err != nil {
		return "", err
	}
	p, err := e.Look()
	if err != nil {
		return "", err
	}
	if dueCommands(p)[c.key()] != c {
		return "", model.Problemf(model.Conflict, "the requested command is no longer due")
	}
	s, err := e.Service(ctx, c.Service)
	if err != nil {
		return "", err
	}
	r, err := e.Host.Run(ctx, c.Service, cmp.Or(c.Image, s.Image), c.Command)
	return r.Failure, cmp.Or(err, ctx.Err())
}

// AwaitPrepared requests a service's prepare command unless it has already run, waits for it, and returns its
// failure. The request also records that unprepare must run later. image is as in onceCommand.
func (t *Task) AwaitPrepared(ctx context.Context, service, image string) error {
	want := model.Preparation{Service: service, Image: image, Step: model.PreparationRequested}
	if in := t.Members[t.Self.ID].Instance(service); in != nil {
		want.Cluster = in.Cluster
	}
	if t.HasTurn(t.Upgrade) {
		want.Upgrade = t.Upgrade.ID
	}
	defer t.SetWaiting("")
	for began, requested := time.Now(), false; ; {
		p, err := t.Look()
		if err != nil {
			return err
		}
		waited := time.Since(began)
		prep := preparationOf(p, service, want.Cluster)
		switch {
		case prep.Step == model.PreparationDone:
			return nil
		case prep.Step == model.PreparationFailed && requested:
			return step.Failure(prep.Failure)
		case prep.Step == model.PreparationRequested:
			requested = true
		case prep.Step == model.PreparationFailed && waited < retryPolls*t.Poll: // pause before another attempt
		case prep.Step == model.PreparationUndoing && !prep.Stuck(): // unprepare may be running
		default:
			err := t.Propose(ctx, fsm.OpServicePrepare, fsm.ServicePrepare{From: prep.Step, To: want})
			if err != nil && !errors.Is(err, fsm.ErrConflict) {
				return err
			}
			requested = err == nil
		}
		if waited >= 3*t.Poll && (requested || prep.Step != model.PreparationFailed) {
			t.Announce(t.Self.Name + " waits for the prepare command of " + service)
		}
		if err := sleep.OrErr(ctx, min(max(waited/4, t.Poll/50), t.Poll)); err != nil {
			return err
		}
	}
}

// AwaitUnprepared delays the end of a run until each unprepare has been tried, for at most a minute. The run does
// not depend on the result.
func (t *Task) AwaitUnprepared(ctx context.Context) error {
	err := t.Await(ctx, time.Minute, "unprepare", func() (bool, error) {
		p, err := t.Look()
		others := p.Estate()
		others.Runs = p.Beside(t.Upgrade)
		owed := func(prep model.Preparation) bool {
			needed := fsm.PreparationNeeded(prep, others, p.Cluster.Level) || fsm.KeepsPrepared(t.Upgrade, prep.Service)
			return !prep.Stuck() && !needed
		}
		if slices.ContainsFunc(p.Preparations, owed) {
			err = step.Failure("it has not ended")
		}
		return false, err
	})
	if step.IsFailure(err) {
		return nil
	}
	return err
}
