package cluster

import (
	"context"
	"errors"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/store/fsm"
)

type actorKey struct{}

// WithActor returns a context that carries an actor. The audit trail attributes changes made with that
// context to the actor.
func WithActor(ctx context.Context, a model.Actor) context.Context {
	return context.WithValue(ctx, actorKey{}, a)
}

// ActorOf returns the actor set by WithActor, if any.
func ActorOf(ctx context.Context) (a model.Actor, some bool) {
	a, some = ctx.Value(actorKey{}).(model.Actor)
	return a, some
}

// Note adds an audit entry, attributed to the actor in ctx, for an action that has no log command. It does
// nothing if there is no actor, or no audit trail yet.
func (n *Node) Note(ctx context.Context, class model.AuditClass, what string) error {
	a, level, some, err := n.audited(ctx)
	if err != nil || !some {
		return err
	}
	answer, err := n.Propose(ctx, fsm.NewAudit(level, model.Act{Actor: a, Class: class, What: what}))
	if err == nil {
		err = answer.Err()
	}
	return err
}

// withActor attributes a command to ctx's actor, and binds it to the state that the actor has confirmed.
func (n *Node) withActor(ctx context.Context, command fsm.Command) (fsm.Command, error) {
	a, level, some, err := n.audited(ctx)
	if err != nil || !some {
		return command, err
	}
	command = command.GivenBy(a, level)
	if shown, bound := confirm.Pending(ctx); bound {
		command = command.BoundTo(shown)
	}
	return command, nil
}

// settleConfirmation acts on the answer to a user's command, if the request is bound to a confirmed state.
func settleConfirmation(ctx context.Context, a fsm.Answer) error {
	shown, bound := confirm.Pending(ctx)
	if bound && errors.Is(a.Err(), fsm.ErrChanged) {
		return shown.Changed()
	}
	if a.Err() == nil {
		confirm.Release(ctx)
	}
	return nil
}

// audited returns the actor in ctx and the protocol level, which determines the audit format. The boolean is
// false if there is no actor, or no cluster record yet: the audit trail starts with that record.
func (n *Node) audited(ctx context.Context) (a model.Actor, level int, some bool, err error) {
	if a, some = ActorOf(ctx); !some {
		return a, 0, false, nil
	}
	record, err := consensus.Record(n.Store)
	if errors.Is(err, fsm.ErrNotFound) {
		return a, 0, false, nil
	}
	return a, record.Level, err == nil, err
}
