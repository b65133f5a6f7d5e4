package agent

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file brings a balancer's virtual addresses back after a failed drain. With equal priorities or nopreempt, VRRP leaves them on
// the host that serves nobody. It cannot name a successor, so all other hosts step aside at once.

// pathStepAside asks a member to drain its balancer for asidePolls.
const pathStepAside = "/service/step-aside"

// asidePolls covers the drain of the slowest host, in units of Config.Poll.
const asidePolls = 30

// heldAddresses returns the number of a balancer's virtual addresses on this host, which is its rank. Other services have none.
func (o *Outage) heldAddresses(ctx context.Context, s host.Service) (int, error) {
	if !recipe.Balances(s.Recipe) || s.CustomDrain {
		return 0, nil
	}
	ranks, err := o.Monitor.Ranks(ctx, []host.Service{s})
	return ranks[s.Name], err
}

// compareAfterMove waits for the own tests that had passed on other hosts, if one of them has taken the virtual addresses.
func (o *Outage) compareAfterMove(ctx context.Context, service string, tested []string) error {
	err := o.awaitPeerTests(ctx, tested...)
	if !step.IsFailure(err) {
		return err
	}
	if o.awaitsUndo(o.Self.ID, service) || o.awaitsUndo(o.Self.ID, manifest.OwnTest) { // the other hosts may have the same build
		return o.warn(ctx, service+" is undone although "+err.Error())
	}
	return o.excuse(ctx, service, fmt.Errorf("clients were served until another host took the virtual address, but then %w", err))
}

// takeAddressesBack is handBack for a balancer.
func (o *Outage) takeAddressesBack(ctx context.Context, service string) (result string, err error) {
	result = o.Self.Name + " keeps the virtual address"
	switch err := o.askForAddresses(ctx, service); {
	case step.Retryable(err):
		return "", err
	case err != nil:
		result = "the virtual address has not come back, so stop keepalived on the host that has it: " + err.Error()
	}
	err = o.reopen(ctx)
	if step.IsFailure(err) {
		return result + "; the undrain has failed: " + err.Error(), nil
	}
	return result, err
}

func (o *Outage) askForAddresses(ctx context.Context, service string) error {
	s, err := o.manifestOf(ctx, service)
	if err != nil {
		return err
	}
	if err := o.UndrainOne(ctx, service); err != nil {
		return err
	}
	returned := func() (final bool, err error) {
		held, err := o.heldAddresses(ctx, s)
		if err == nil && held < o.path().Addresses {
			err = step.Failure(fmt.Sprintf("%s has %d of its %d", o.Self.Name, held, o.path().Addresses))
		}
		return false, err
	}
	if _, err := returned(); !step.IsFailure(err) {
		return err
	}
	peers := o.ClusterOf(service)
	delete(peers, o.Self.ID)
	o.Announce(o.Self.Name + " asks the other hosts of " + service + " to give the virtual address back")
	refusals := local.AskAll(peers, func(id string) (string, bool) {
		var r host.Result
		err := o.Monitor.CallHost(ctx, id, s.Timeout, pathStepAside, handBackRequest{peers[id].Service, o.Self.ID}, &r)
		if err := step.ResultError(r, err); err != nil {
			return "; " + o.Members[id].Name + ": " + ledger.Brief(err), true
		}
		return "", false
	})
	if err := o.Await(ctx, asidePolls*o.Poll, "the virtual address", returned); err != nil {
		return fmt.Errorf("%w%s", err, strings.Join(slices.Sorted(maps.Values(refusals)), ""))
	}
	return nil
}

// answerStepAside needs no lease, since the drain takes itself back unless another host serves. After a crash, the monitor undrains.
func (e *Executor) answerStepAside(ctx context.Context, q handBackRequest) (r host.Result, err error) {
	p, err := e.admitHandBack(q)
	if err != nil {
		return r, err
	}
	s, err := e.Service(ctx, q.Service)
	if err != nil {
		return r, err
	}
	if !recipe.Balances(s.Recipe) || s.CustomDrain {
		return r, host.Refused("the drain of %s is not known to move a virtual address", s.Name)
	}
	if _, out := p.Estate().Of(e.Self.ID); out {
		return r, host.Refused("it is in a turn or a maintenance itself")
	}
	defer e.Monitor.Reserve(s.Name)()
	if j, err := e.Journals().ReadService(s.Name); err != nil || j.Turn != "" { // it is drained already
		return r, err
	}
	o := &Outage{Task: e.NewTask(p, nil)}
	o.Journal.Key = "aside for " + q.To
	if err := o.oweUndrain(s.Name, s.Image); err != nil {
		return r, err
	}
	r, err = e.Host.Run(ctx, s.Name, s.Image, manifest.Drain)
	if err != nil {
		return r, err
	}
	if err := sleep.OrErr(ctx, asidePolls*e.Poll); err != nil {
		return r, err
	}
	return r, o.UndrainOne(ctx, s.Name)
}
