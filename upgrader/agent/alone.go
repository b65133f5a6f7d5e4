package agent

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// This file has the gate and the drain of a host that an update has cut off. It still holds its turn, so no other host
// of its groups goes out meanwhile.

// HasContact reports whether a member answers, apart from those that the run leaves out.
func (o *Outage) HasContact(ctx context.Context) bool {
	return o.Monitor.HasContact(ctx, o.Picture.Without(o.Options.Exclude...))
}

// Alone reports whether the turn has damaged the host's network, and no member answers.
func (o *Outage) Alone(ctx context.Context) bool {
	return o.Journal.Network.Damage != "" && !o.HasContact(ctx)
}

// gateAlone asks only safe-to-stop. A healthy instance may reach its peers by another network, and still vote.
func (o *Outage) gateAlone(ctx context.Context, out Scope) error {
	for _, service := range out.Services {
		r, err := o.Monitor.Probe(ctx, service)
		if err != nil {
			return err
		}
		if err := o.mayStop(ctx, r.Instance); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// drainAlone tries the drains. The commands prepare and hand-over need the cluster.
func (o *Outage) drainAlone(ctx context.Context, out Scope) error {
	for _, service := range out.Services {
		s, err := o.manifestOf(ctx, service)
		if err == nil {
			err = o.drain(ctx, s)
		}
		if step.Retryable(err) {
			return err
		}
		if err != nil {
			o.Log.Warn("this host is cut off, and could not drain a service", "service", service, "error", err)
		}
	}
	return ctx.Err()
}

// passedBeforeDamage reports whether a task has found the turn done, and the host was cut off before it could say so.
func (t *Task) passedBeforeDamage() bool {
	if move, moves := t.Outcome.Body.(fsm.TurnStep); !moves || move.To != model.StepDone {
		return false
	}
	j, err := t.Journals().ReadHost()
	return err == nil && j.Key == t.TurnKey(t.Upgrade) && j.Network.Damage != ""
}
