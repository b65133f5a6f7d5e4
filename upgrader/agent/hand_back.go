package agent

import (
	"cmp"
	"context"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file ends an outage whose clients no other host serves, and brings them back to this one.

// breakPath records why the outage cannot go on, and returns its failure.
func (o *Outage) breakPath(ctx context.Context, p journal.Path) error {
	*o.path() = p
	if err := o.Save(); err != nil {
		return err
	}
	return o.brokenPath(ctx)
}

// brokenPath returns the failure of an earlier hand-over in this outage, or nil. It first hands back, once.
func (o *Outage) brokenPath(ctx context.Context) error {
	p := o.path()
	if p.Broken == "" {
		return nil
	}
	if p.Result == "" {
		giveBack := o.handBack
		if p.Addresses > 0 {
			giveBack = o.takeAddressesBack
		}
		result, err := giveBack(ctx, p.Service)
		if err != nil {
			return err
		}
		p.Result = result
		if err := o.Save(); err != nil {
			return err
		}
	}
	why := p.Broken + "; " + p.Result
	if !o.HasTurn(o.Upgrade) {
		why += "; run `theseus host maintenance exit " + o.Self.Name + "`, repair that, and enter again"
	}
	return step.Blameless(step.Failure(why))
}

// pathHandBack asks the leader of a service to hand over to the host that has just handed over to it.
const pathHandBack = "/service/hand-back"

type handBackRequest struct {
	Service string `json:"service"`
	To      string `json:"to"` // a member's ID
}

// handBack undrains this host, and makes its instance the leader again, if it still follows. It describes the result.
func (o *Outage) handBack(ctx context.Context, service string) (result string, err error) {
	kept := o.Self.Name + " keeps the leadership"
	leader, err := o.awaitLeader(ctx, service, "")
	if err == nil {
		err = o.reopen(ctx)
	}
	if err == nil && leader != o.Self.ID {
		err = o.askForLeadership(ctx, service, leader)
	}
	switch {
	case !step.IsFailure(err):
		return kept, err
	case leader == o.Self.ID:
		return kept + "; the undrain has failed: " + err.Error(), nil
	}
	return "the leadership has not come back, so move it by hand: " + err.Error(), nil
}

func (o *Outage) reopen(ctx context.Context) error {
	if err := o.Start(ctx); err != nil { // a proxy may have stopped before a late hand-over
		return err
	}
	o.Journal.Drained = nil
	return o.Undrain(ctx)
}

// awaitLeader waits until this host's instance is healthy, and the service has one leader: the wanted member, unless that is "".
func (o *Outage) awaitLeader(ctx context.Context, service, wanted string) (leader string, err error) {
	peers := o.ClusterOf(service)
	err = o.Await(ctx, peers[o.Self.ID].Timeout, "the leadership of "+service, func() (final bool, err error) {
		now := o.Monitor.SurveyEach(ctx, peers)
		switch {
		case !now.Healthy[o.Self.ID]:
			return false, step.Failure(o.Self.Name + " does not follow the new leader: " + now.Reasons[o.Self.ID])
		case len(now.Leaders) != 1:
			return false, step.Failure("no instance is the only leader")
		case wanted != "" && now.Leaders[0] != wanted:
			return false, step.Failure(o.Members[now.Leaders[0]].Name + " leads")
		}
		leader = now.Leaders[0]
		return true, nil
	})
	return leader, err
}

func (o *Outage) askForLeadership(ctx context.Context, service, leader string) error {
	other := o.ClusterOf(service)[leader]
	var r host.Result
	err := o.Monitor.CallHost(ctx, leader, other.Timeout, pathHandBack, handBackRequest{other.Service, o.Self.ID}, &r)
	if err := step.ResultError(r, err); err != nil {
		return cmp.Or[error](ctx.Err(), step.Failure(ledger.Brief(err)))
	}
	_, err = o.awaitLeader(ctx, service, o.Self.ID)
	return err
}

// admitHandBack returns the records, unless the asking host is in service.
func (e *Executor) admitHandBack(q handBackRequest) (ledger.Picture, error) {
	p, err := e.Look()
	if err != nil {
		return p, err
	}
	if _, leased := p.Estate().Of(q.To); !leased {
		return p, model.Problemf(model.Refused, "only a host in its turn or its maintenance may ask for a leadership or an address")
	}
	return p, nil
}

func (e *Executor) answerHandBack(ctx context.Context, q handBackRequest) (host.Result, error) {
	p, err := e.admitHandBack(q)
	if err != nil {
		return host.Result{}, err
	}
	own, err := e.Monitor.Probe(ctx, q.Service)
	if err != nil || !own.Leader { // a call may arrive twice
		return host.Result{}, err
	}
	to := e.NewTask(p, nil).addressesOf(ctx, []string{q.To})
	return e.System.HandOver(ctx, q.Service, own.Image, host.Successors{Addresses: to, Done: len(to)})
}
