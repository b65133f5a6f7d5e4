package turn

import (
	"cmp"
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/jobs"
)

// This file lets a host undo the update that has cut it off. The main loop cannot: it advances a turn only with a quorum.

// In units of Config.Poll.
const (
	guardPolls  = 3  // between two looks of the guard
	returnPolls = 30 // for the network to return after the undo, before the host reboots
)

// GuardNetwork watches over the turns of this host until ctx ends.
func (a *Agent) GuardNetwork(ctx context.Context, e *agent.Executor) error {
	settled := "" // the turn in which the host has done all that it can do alone
	return jobs.Poll(ctx, guardPolls*a.Poll, a.Log, "check whether an update has cut this host off", func(ctx context.Context) error {
		j, err := a.Journals().ReadHost()
		if err != nil || j.Network.Stage == "" || j.Key == settled {
			return err
		}
		p, err := a.Look()
		up := a.TurnRun(p)
		if err != nil || up == nil || a.TurnKey(up) != j.Key {
			return err
		}
		view := a.newTurn(&agent.Outage{Task: e.NewTask(p, up), Options: up.Options, Journal: j}, *up.Archive.Hosts)
		done, err := a.guard(ctx, view)
		if done {
			settled = j.Key
		}
		return err
	})
}

// guard takes the turn over if the host is cut off by its own damage. view must not be saved, since the turn's task may still run.
func (a *Agent) guard(ctx context.Context, view *turn) (done bool, err error) {
	if view.HasContact(ctx) {
		return false, nil
	}
	damage := view.Journal.Network.Damage
	if damage == "" {
		if n, err := a.System.Needs(ctx, view.installation()); err != nil || n.Installing {
			return false, err
		}
		if damage, err = view.awaitVerdict(ctx); err != nil || damage == "" {
			return false, err
		}
		if j, err := a.Journals().ReadHost(); err != nil || j.Network.Damage != "" { // the task has found it too
			return false, err
		}
		a.interruptTurn()
	}
	err = view.WithOutage(ctx, view.Journal.Key, view.Options, func(o *agent.Outage) error {
		done, err = a.newTurn(o, view.order).undoAlone(ctx, damage)
		return err
	})
	return done, err
}

// interruptible returns the context for a task of the turn, which interruptTurn cancels.
func (a *Agent) interruptible(ctx context.Context) (context.Context, context.CancelFunc) {
	a.mu.Lock()
	defer a.mu.Unlock()
	ctx, a.cancelTurn = context.WithCancel(ctx)
	return ctx, a.cancelTurn
}

// interruptTurn ends a task that may wait for the other hosts until the run's deadline.
func (a *Agent) interruptTurn() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.cancelTurn != nil {
		a.cancelTurn()
	}
}

// undoAlone is Undo without its report, which the main loop makes once it has a quorum.
func (t *turn) undoAlone(ctx context.Context, damage string) (done bool, err error) {
	p, err := t.Look()
	if up := t.TurnRun(p); err != nil || up == nil || t.TurnKey(up) != t.Journal.Key {
		return false, err
	}
	if t.Journal.Network.Damage == "" {
		t.Journal.Network.Damage = damage
		if err := t.Save(); err != nil {
			return false, err
		}
	}
	if t.System.AwaitsContact() { // the timer of the trial boot would interrupt the package manager
		return false, nil
	}
	if err := t.look(ctx); err != nil {
		return false, err
	}
	cause := t.explainFailure(ctx, cmp.Or(t.checkTrial(), t.networkFailure()))
	if step.Retryable(cause) {
		return false, cause
	}
	if err := t.SaveFailure(cause); err != nil {
		return false, err
	}
	if err := t.takeBack(ctx); err != nil {
		return false, err
	}
	err = t.Start(ctx)
	return !step.Retryable(err), err
}

// rebootIfCutOff reboots once if the old versions have not brought the network back.
func (t *turn) rebootIfCutOff(ctx context.Context) error {
	id := t.needs.Boot.ID
	rebooted := t.Journal.Network.Leaving != "" && t.Journal.Network.Leaving != id
	if t.order.Reboot == model.RebootNever || rebooted {
		return nil
	}
	err := t.Await(ctx, returnPolls*t.Poll, "its network", func() (bool, error) {
		if t.Alone(ctx) {
			return false, step.Failure("no member answers")
		}
		return true, nil
	})
	if !step.IsFailure(err) {
		return err
	}
	if _, err := t.checkBoot(ctx); err != nil {
		return err
	}
	if err := t.forgetEndedMounts(); err != nil {
		return err
	}
	out := agent.Scope{Services: t.needs.Services, Member: true}
	if err := t.shutDown(ctx, out, model.HostUndoing, "reboots, because it is still cut off"); err != nil {
		return err
	}
	t.Journal.Network.Leaving = id
	if err := t.Save(); err != nil {
		return err
	}
	return t.endBoot(ctx, id, out, model.HostUndoing)
}
