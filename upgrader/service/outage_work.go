package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// outageTurn is the key of a journal that an outage has written.
const outageTurn = "outage"

// outageWork is this host's work in one stage of an outage. Every step may be repeated by a new process.
type outageWork struct {
	*agent.Task
	host   host.Outages
	outage model.Outage
	run    model.Upgrade // the zero value if the upgrade was unstaged
	parts  []*outagePart // in the order of the package's services
}

// outagePart is one instance with the result of the work on it.
type outagePart struct {
	model.OutageInstance
	result fsm.OutageResult
	note   string
}

// outageStep is one action on an instance.
type outageStep func(*outageWork, context.Context, *outagePart) error

func (k *Keeper) newWork(t *agent.Task, o model.Outage) *outageWork {
	w := &outageWork{Task: t, host: k.host, outage: o}
	for _, up := range t.Runs {
		if up.Outage != nil && up.Outage.Package == o.Package {
			w.run = *up
		}
	}
	for _, in := range o.Instances {
		if in.Member == t.Self.ID && in.Pending {
			w.parts = append(w.parts, &outagePart{OutageInstance: in, result: fsm.OutageResult{Service: in.Service}})
		}
	}
	place := func(p *outagePart) int {
		return slices.IndexFunc(w.run.Archive.Services, func(b model.ServiceBuild) bool { return b.Name == p.Service })
	}
	slices.SortStableFunc(w.parts, func(a, b *outagePart) int { return cmp.Compare(place(a), place(b)) })
	return w
}

// perform does the work of the stage, and makes the report the task's outcome.
func (w *outageWork) perform(ctx context.Context) error {
	if err := w.awaitCurrent(ctx); err != nil {
		return err
	}
	for _, p := range w.parts {
		defer w.Monitor.Reserve(p.Service)()
	}
	switch w.outage.Stage {
	case model.OutageHolding:
		w.each(ctx, (*outageWork).prepare, (*outageWork).hold)
	case model.OutageStopping, model.OutageRecalling:
		slices.Reverse(w.parts)
		w.each(ctx, (*outageWork).drain, (*outageWork).stop)
	case model.OutageBackingUp:
		w.each(ctx, (*outageWork).backUp)
	case model.OutageCopying:
		w.each(ctx, (*outageWork).copyData)
	case model.OutageTrying:
		w.each(ctx, (*outageWork).tryFirst)
	case model.OutageStarting:
		w.each(ctx, (*outageWork).checkData, (*outageWork).start, (*outageWork).awaitServing)
		w.probation(ctx)
	case model.OutageReturning:
		w.each(ctx, (*outageWork).start, (*outageWork).awaitServing)
		w.probation(ctx)
	}
	report := w.report(ctx)
	if err := ctx.Err(); err != nil {
		return err
	}
	w.Outcome = rollout.Action{Op: fsm.OpOutageReport, Body: report}
	return nil
}

// awaitCurrent waits until the cluster has confirmed the stage. Old records may ask for a version that no longer fits.
func (w *outageWork) awaitCurrent(ctx context.Context) error {
	same := func(o model.Outage) bool { return o.Package == w.outage.Package && o.Step == w.outage.Step }
	for {
		current, _ := w.Confirm(ctx, func(p ledger.Picture) bool { return slices.ContainsFunc(p.Outages(), same) })
		if current { // the main loop reports records that cannot be read
			return nil
		}
		if err := sleep.OrErr(ctx, w.Poll); err != nil {
			return err
		}
	}
}

// each takes all instances through one step before the next, and leaves out those that have failed.
func (w *outageWork) each(ctx context.Context, steps ...outageStep) {
	for _, do := range steps {
		for _, p := range w.parts {
			if p.result.Failure == "" && ctx.Err() == nil {
				w.fail(p, w.persist(ctx, func() error { return do(w, ctx, p) }))
			}
		}
	}
}

// persist repeats a step that could not be carried out, as while the root helper restarts.
func (w *outageWork) persist(ctx context.Context, try func() error) error {
	var since time.Time
	for {
		err := step.FinalIfRefused(try())
		if since.IsZero() {
			since = time.Now()
		}
		if !step.Retryable(err) || time.Since(since) >= patiencePolls*w.Poll {
			return err
		}
		if err := sleep.OrErr(ctx, w.Poll/2); err != nil {
			return err
		}
	}
}

func (w *outageWork) fail(p *outagePart, cause error) {
	if cause == nil {
		return
	}
	details := step.DetailsOf(cause)
	p.result.Failure, p.result.Fault = rollout.Recordable(&w.run, details.Reason(), details.Fault)
	if len(w.run.Archive.Services) > 1 {
		p.result.Failure = p.Service + ": " + p.result.Failure
	}
}

func (w *outageWork) report(ctx context.Context) fsm.OutageReport {
	r := fsm.OutageReport{Package: w.outage.Package, Step: w.outage.Step, Member: w.Self.ID}
	var notes []string
	for _, p := range w.parts {
		s, err := w.Service(ctx, p.Service)
		p.result.Held = s.Held || err != nil && model.KindOf(err) != model.NotFound
		p.result.Stopped = s.Held && (p.Stopped || p.result.Stopped)
		r.Results = append(r.Results, p.result)
		if p.result.Failure != "" {
			p.note = "failed: " + p.result.Failure + p.result.Fault.Quoted()
		}
		if p.note != "" {
			notes = append(notes, p.note)
		}
	}
	if len(notes) > 0 {
		r.Note = w.Self.Name + ": " + strings.Join(notes, "; ")
	}
	return r
}

func (w *outageWork) takeStep(ctx context.Context, p *outagePart, image string, s host.OutageStep) (r host.Result, err error) {
	err = step.AtCrashPoint("outage-"+string(s), func() error {
		r, err = w.host.TakeStep(ctx, p.Service, image, host.OutageOrder{Step: s, Services: outage.Services(&w.outage)})
		return step.ResultError(r, err)
	})
	return r, err
}

func (w *outageWork) prepare(ctx context.Context, p *outagePart) error {
	if !service.HasCommand(&w.run, p.Service, manifest.Prepare) {
		return nil
	}
	return w.Monitor.UnlessUnhealthy(ctx, p.Service, w.AwaitPrepared(ctx, p.Service, p.Target))
}

func (w *outageWork) hold(ctx context.Context, p *outagePart) error {
	if _, err := w.takeStep(ctx, p, p.Origin, host.StepHold); err != nil {
		return err
	}
	_, err := w.Monitor.Probe(ctx, p.Service) // so that the member's report has the hold before anything stops
	return err
}

// commandsOf returns the tree that drains an instance. One that the outage has not planned for has only its own.
func (w *outageWork) commandsOf(ctx context.Context, p *outagePart) (string, error) {
	if p.Target != "" {
		return p.Target, nil
	}
	s, err := w.Service(ctx, p.Service)
	return s.Image, err
}

// drain notes the commands that the next start owes, and drains an instance that still runs.
func (w *outageWork) drain(ctx context.Context, p *outagePart) error {
	image, err := w.commandsOf(ctx, p)
	if err != nil {
		return err
	}
	owed := journal.Service{Turn: outageTurn, Undrain: image, AfterStart: true}
	back := w.outage.Stage.Back()
	if err := w.Journals().WriteService(p.Service, owed); err != nil && !back { // a full disk must not bar the way back
		return err
	}
	if p.Stopped {
		return nil
	}
	err = step.ResultError(w.Host.Run(ctx, p.Service, image, manifest.Drain))
	if err != nil && back {
		w.Log.Warn("a service is stopped without its drain", "service", p.Service, "error", err)
		return nil
	}
	return w.Monitor.UnlessUnhealthy(ctx, p.Service, err)
}

func (w *outageWork) stop(ctx context.Context, p *outagePart) error {
	back := w.outage.Stage.Back()
	s := host.StepStop
	if back {
		s = host.StepRecall
	}
	r, err := w.takeStep(ctx, p, p.Origin, s)
	w.Monitor.Forget(p.Service)
	if err != nil {
		return err
	}
	p.result.Stopped, p.result.Stop = true, r.Stop
	if r.Started != "" {
		p.result.Started = "on " + w.Self.Name + ", " + r.Started
	}
	if !p.Stopped || r.Stop != p.Stop {
		p.note = "stopped " + p.Service
	}
	if back {
		return nil
	}
	return (&agent.Outage{Options: w.run.Options}).CheckKilled(p.Service, r.Killed)
}

// image returns the image that an instance runs after this stage.
func (w *outageWork) image(p *outagePart) string {
	if w.outage.Stage.Back() {
		return p.Origin
	}
	return p.Target
}

func (w *outageWork) start(ctx context.Context, p *outagePart) error {
	s, err := w.Service(ctx, p.Service)
	if err != nil {
		return err
	}
	_, err = w.takeStep(ctx, p, w.image(p), host.StepStart)
	if s.Held {
		w.Monitor.Forget(p.Service)
	}
	return w.blame(ctx, p, err)
}

// blame adds the service's log to the failure of a started instance, and marks a new version as its cause.
func (w *outageWork) blame(ctx context.Context, p *outagePart, err error) error {
	if !step.IsFailure(err) || ctx.Err() != nil {
		return err
	}
	_, _ = w.Monitor.Probe(ctx, p.Service) // only renews the member's report
	p.result.Blame = !w.outage.Stage.Back()
	return step.Detailed{Cause: err.Error(), Fault: w.FaultOf(ctx, p.Service)}
}

// healthWait returns how long an instance may take to become healthy. The way back ignores the run's option.
func (w *outageWork) healthWait(ctx context.Context, p *outagePart) (time.Duration, error) {
	if b := w.run.Archive.Build(p.Service); b != nil && !w.outage.Stage.Back() {
		return cmp.Or(agent.HealthWaitOf(w.run.Options), b.Timeout), nil
	}
	s, err := w.Service(ctx, p.Service)
	return s.Timeout, err
}

// afterStart runs the after-start command if the journal owes it.
func (w *outageWork) afterStart(ctx context.Context, p *outagePart, limit time.Duration) error {
	j, err := w.Journals().ReadService(p.Service)
	if err != nil || !j.AfterStart {
		return err
	}
	if err := w.RunAfterStart(ctx, p.Service, limit); err != nil {
		return err
	}
	j.AfterStart = false
	_ = w.Journals().WriteService(p.Service, j) // if this fails, the command runs once more after the outage
	return nil
}

// awaitServing waits until a started instance is healthy, and undrains it. No other instance serves, so the undrain
// does not wait for the probation.
func (w *outageWork) awaitServing(ctx context.Context, p *outagePart) error {
	limit, err := w.healthWait(ctx, p)
	if err != nil {
		return err
	}
	if err := w.afterStart(ctx, p, limit); err != nil {
		return w.blame(ctx, p, err)
	}
	var version string
	err = w.Await(ctx, limit, p.Service+" to become healthy", func() (final bool, err error) {
		r, err := w.Monitor.Probe(ctx, p.Service)
		if err != nil {
			return false, err
		}
		version = r.Version
		return r.Hopeless(), r.Check(w.image(p))
	})
	if err != nil {
		return w.blame(ctx, p, err)
	}
	p.note = fmt.Sprintf("runs %s %s", p.Service, version)
	return w.Await(ctx, limit, "the undrain of "+p.Service, func() (bool, error) { return false, w.undrain(ctx, p) })
}

func (w *outageWork) undrain(ctx context.Context, p *outagePart) error {
	j, err := w.Journals().ReadService(p.Service)
	if err != nil || j.Undrain == "" {
		return err
	}
	if err := step.ResultError(w.Host.Run(ctx, p.Service, j.Undrain, manifest.Undrain)); err != nil {
		return err
	}
	j.Undrain = ""
	return w.Journals().WriteService(p.Service, j)
}

// probation requires that the instances stay healthy, and keep their processes, for the run's probation time.
func (w *outageWork) probation(ctx context.Context) {
	processes := map[string]string{} // by service
	watch := func(w *outageWork, ctx context.Context, p *outagePart) error {
		r, err := w.Monitor.Probe(ctx, p.Service)
		if err != nil {
			return err
		}
		if r.Starting { // the root helper is restarted, or the host shuts down
			return step.Retry(fmt.Errorf("during its probation: %s", r.Reason))
		}
		if err := r.Check(w.image(p)); err != nil {
			return w.blame(ctx, p, fmt.Errorf("became unhealthy during its probation: %w", err))
		}
		if before := processes[p.Service]; before != "" && r.Process != "" && r.Process != before {
			return w.blame(ctx, p, step.Failure("was restarted during its probation"))
		}
		processes[p.Service] = r.Process
		return nil
	}
	watched := func(p *outagePart) bool { return p.result.Failure == "" }
	end := time.Now().Add(w.run.Options.Probation)
	w.each(ctx, watch)
	for time.Now().Before(end) && slices.ContainsFunc(w.parts, watched) && sleep.For(ctx, min(w.Poll, time.Until(end))) {
		w.each(ctx, watch)
	}
}
