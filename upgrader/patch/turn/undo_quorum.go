package turn

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// A run that is an undo may find a service down on most of its hosts. If the service needs a quorum, its first
// instances cannot become healthy in their own turns. The verification at the end of the run judges them.

// repairs reports whether the run is an undo that accepts unhealthy hosts.
func (t *turn) repairs() bool {
	return t.order.Undo && slices.Contains(t.Options.Ignore, model.IgnoreUnhealthy)
}

// isDown reports whether this host has reported an unhealthy instance.
func (t *turn) isDown() bool {
	return slices.ContainsFunc(t.Members[t.Self.ID].Services, func(in model.Instance) bool { return !in.Healthy })
}

// noteDown records the services that are unhealthy before the turn. If one lacks its quorum, all are deferred,
// since the others may be its clients.
func (t *turn) noteDown(ctx context.Context) error {
	if !t.repairs() || len(t.Journal.Drained) > 0 {
		return nil
	}
	all, _, err := t.Monitor.ProbeAll(ctx)
	if step.Retryable(err) {
		return err
	}
	t.Journal.Down = lists.Without(t.needs.Services, func(service string) bool { return all[service].Healthy })
	t.Journal.Deferred = nil
	for _, service := range t.Journal.Down {
		s, err := t.Service(ctx, service)
		if err != nil {
			return err
		}
		if t.mostlyDown(service) && !recipe.StartsAlone(s.Recipe) && !all[service].Unserved {
			t.Journal.Deferred = t.needs.WithDependents(t.Journal.Down)
		}
	}
	return t.Save()
}

// unjudged returns the services whose health may depend on later turns. A proxy starts alone, but may lead to another host.
func (t *turn) unjudged() []string {
	if len(t.Journal.Deferred) == 0 && slices.ContainsFunc(t.Journal.Down, t.mostlyDown) {
		return t.Journal.Down
	}
	return t.Journal.Deferred
}

// mostlyDown reports whether, apart from this one, at least half of a service's instances are down, and one of those has its undo later.
func (t *turn) mostlyDown(service string) bool {
	cluster := t.ClusterOf(service)
	var down int
	var later bool
	for id, in := range cluster {
		row := *cmp.Or(t.Upgrade.Member(id), &model.Progress{})
		serves := in.Healthy && !spec.LeftBehind(row)
		undone := row.Step == model.StepDone // it lacks only the quorum
		if id == t.Self.ID || serves || undone {
			continue
		}
		down++
		if !rollout.Finished(row) && row.Host != nil && len(row.Host.Packages) > 0 {
			later = true
		}
	}
	return later && 2*down >= len(cluster)
}

// holdDeferred keeps the maintainer scripts from starting a deferred service. They would wait for its quorum.
func (t *turn) holdDeferred(ctx context.Context) error {
	for _, service := range t.Journal.Deferred {
		if err := step.FinalIfRefused(t.System.Hold(ctx, service)); step.Retryable(err) { // it may run, or have no unit
			return err
		}
	}
	return nil
}

// Observe probes the services that this turn can judge.
func (t *turn) Observe(ctx context.Context, others bool) (agent.Observation, error) {
	unjudged := t.unjudged()
	if len(unjudged) == 0 {
		return t.BaseJob.Observe(ctx, others)
	}
	all, _, err := t.Monitor.ProbeAll(ctx)
	if step.Retryable(err) {
		return agent.Observation{}, err
	}
	maps.DeleteFunc(all, func(service string, _ agent.Reading) bool { return slices.Contains(unjudged, service) })
	for _, service := range slices.Sorted(maps.Keys(all)) {
		if r := all[service]; !r.Healthy {
			return agent.Observation{Reading: r}, step.Failure(service + " is not healthy: " + r.Reason)
		}
	}
	return agent.Observation{Running: all}, nil
}
