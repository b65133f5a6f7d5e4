package turn

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// This file keeps drained services running during the installation. They stop for the reboot or their restart.

// earlyStops returns, for a dry run, why each affected service stops before the installation.
func earlyStops(n host.Needs) map[string]string {
	reasons := map[string]string{}
	for _, service := range without(n.Restart, n.Late) {
		reasons[service] = n.Early[service]
	}
	return reasons
}

// lateServices returns the services that the turn stops, but only after the installation.
func (t *turn) lateServices() []string {
	if t.Journal.Shield.Failed {
		return nil
	}
	early := slices.Concat(without(t.needs.Services, t.needs.Late), t.unplanned())
	for _, service := range without(t.needs.Late, t.Journal.Shield.Services) {
		if slices.Contains(t.Journal.Stopped, service) || t.wasUnhealthy(service) {
			early = append(early, service)
		}
	}
	return without(t.scope().Services, t.needs.WithDependents(early))
}

// wasUnhealthy reports whether the gate may have let an instance pass as one that does not serve. A drain can fail the probes too.
func (t *turn) wasUnhealthy(service string) bool {
	return slices.Contains(t.Options.Ignore, model.IgnoreUnhealthy) && !t.Monitor.WasHealthy(service)
}

// shield sets the services that the coming installation must leave running.
func (t *turn) shield(ctx context.Context, services []string) error {
	s := &t.Journal.Shield
	if len(services) == 0 && s.Run == "" {
		return nil
	}
	s.Run = t.installation()
	s.Services = local.AppendMissing(s.Services, services...)
	if err := t.Save(); err != nil {
		return err
	}
	return step.FinalIfRefused(t.System.Shield(ctx, s.Run, services))
}

// shieldedFailure is the failure of an installation that the shield may have caused.
type shieldedFailure struct{ error }

func (f shieldedFailure) Unwrap() error { return f.error }

// installUnshielded stops the services after all, and repeats a failed installation. Only its result is evidence.
func (t *turn) installUnshielded(ctx context.Context) error {
	t.Journal.Shield.Failed = true
	if err := t.Save(); err != nil {
		return err
	}
	if err := t.look(ctx); err != nil {
		return err
	}
	if err := t.prepareLateStop(ctx); err != nil {
		return err
	}
	return t.install(ctx)
}

// prepareLateStop discards the answers and the drains that the installation has outdated.
func (t *turn) prepareLateStop(ctx context.Context) error {
	late := without(t.Journal.Shield.Services, t.Journal.Stopped)
	if len(late) == 0 {
		return nil
	}
	services, err := t.Host.Services(ctx)
	if err != nil {
		return err
	}
	for _, s := range services {
		if slices.Contains(late, s.Name) && recipe.DrainWearsOff(s.Recipe) {
			t.Journal.Drained = without(t.Journal.Drained, []string{s.Name})
		}
	}
	if err := t.adoptDead(ctx, late); err != nil {
		return err
	}
	return t.NoteGate(agent.Scope{}, time.Time{}, nil)
}

// adoptDead takes a death during the installation for the turn's own stop: old code has met new files, which says nothing about
// the update. A closed gate then starts the service again.
func (t *turn) adoptDead(ctx context.Context, services []string) error {
	runs := func(service string) bool { return t.needs.Invocations[service] != "" }
	var down []string
	for _, service := range services {
		if before := t.Journal.Invocations[service]; before == "" || before == t.needs.Invocations[service] {
			continue
		}
		t.Monitor.Forget(service)
		if !slices.ContainsFunc(t.needs.WithDependents([]string{service}), runs) {
			down = append(down, service)
		}
	}
	return t.Stop(ctx, down)
}

// awaitStopGate is AwaitGate, and notes a gate that has kept the late services running until the deadline.
func (t *turn) awaitStopGate(ctx context.Context, out agent.Scope) error {
	if err := t.noteAwaitingStop(ctx, out); err != nil {
		return err
	}
	err := t.AwaitGate(ctx, out)
	running := without(t.Journal.Shield.Services, t.Journal.Restarted)
	t.heldUp = step.IsFailure(err) && !t.needs.Pending && len(running) > 0
	return err
}

// noteAwaitingStop records the end of the installation if the gate is closed. With an open gate the next stage follows at once.
func (t *turn) noteAwaitingStop(ctx context.Context, out agent.Scope) error {
	if t.work.Stage != model.HostInstalling || t.needs.Pending || t.RecentlyCleared(out) {
		return nil
	}
	gate := t.StartIfClosed(ctx, t.PassGate(ctx, out, false))
	if !step.IsFailure(gate) {
		return gate
	}
	if t.Alone(ctx) {
		return nil
	}
	if err := t.record(ctx, model.HostAwaitingStop, ""); err != nil { // a lost quorum may be what keeps the gate closed
		t.Log.Warn("could not record the end of the installation", "error", err)
	}
	return nil
}

// restartPostponed makes up for the restarts that the shield has put off.
func (t *turn) restartPostponed(ctx context.Context) error {
	if len(t.needs.Postponed) == 0 {
		return nil
	}
	r, err := t.System.RestartPostponed(ctx, t.installation())
	return step.ResultError(r, step.FinalIfRefused(err))
}

// shieldUndo returns those of some services that must stop before an undo. On a host that is cut off, the ones that have run during
// the patch run on, because their gate may stay closed until the undo has brought the network back.
func (t *turn) shieldUndo(ctx context.Context, services []string, healthy func(string) bool) ([]string, error) {
	if !t.needs.Pending || t.Journal.Shield.Run == "" {
		return services, nil
	}
	var late []string
	if t.Alone(ctx) {
		late = slices.DeleteFunc(without(t.Journal.Shield.Services, t.Journal.Restarted), func(s string) bool { return !healthy(s) })
	}
	early := t.needs.WithDependents(without(services, late))
	return early, t.shield(ctx, without(services, early))
}
