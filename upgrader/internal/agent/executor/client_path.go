package executor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/service/clientcheck"
	"github.com/theseusd/theseus/internal/service/recipes"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/journal"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file compares the clients' path to a leader before and after its hand-over. The path has the leader, the proxies that front it on
// its host, and the listeners of a balancer that lead only to that host.

func (o *Outage) path() *journal.Path {
	if o.only != nil {
		return &o.only.Journal.Path
	}
	return &o.Journal.Path
}

// recordPath tries the path to this host's leader of a service, and saves the checks that pass.
func (o *Outage) recordPath(ctx context.Context, service string) error {
	services, err := o.Host.Services(ctx)
	if err != nil {
		return err
	}
	var hops []journal.Hop
	for _, s := range services {
		if s.Name != service && !slices.Contains(s.Fronts, service) {
			continue
		}
		report, err := o.Monitor.AskClients(ctx, o.Self.ID, s.Name, nil)
		if err != nil {
			return step.FinalIfRefused(err)
		}
		if passed := report.Checks.With(clientcheck.Passed); len(passed) > 0 {
			hops = append(hops, journal.Hop{Service: s.Name, Checks: passed})
		}
	}
	hops = append(hops, o.balancerHops(ctx)...)
	if len(hops) == 0 {
		return nil
	}
	*o.path() = journal.Path{Service: service, Hops: hops}
	return o.Save()
}

// balancerHops asks this host's balancers, or else those of the other hosts. One that does not answer shows no path.
func (o *Outage) balancerHops(ctx context.Context) (hops []journal.Hop) {
	balancers := map[string][]string{} // services by member
	for id, m := range o.Members {
		for _, in := range m.Services {
			if in.Healthy && recipes.Balances(in.Program) {
				balancers[id] = append(balancers[id], in.Service)
			}
		}
	}
	if own := balancers[o.Self.ID]; own != nil {
		balancers = map[string][]string{o.Self.ID: own}
	}
	answers := local.AskAll(balancers, func(id string) (hops []journal.Hop, keep bool) {
		leadsHere := func(c clientcheck.Check) bool { return o.hasAddress(c.Server, id) }
		for _, service := range balancers[id] {
			report, _ := o.Monitor.AskClients(ctx, id, service, nil)
			if passed := report.Checks.With(clientcheck.Passed).Where(leadsHere); len(passed) > 0 {
				hops = append(hops, journal.Hop{Member: id, Service: service, Checks: passed})
			}
		}
		return hops, true
	})
	for _, id := range slices.Sorted(maps.Keys(answers)) {
		hops = append(hops, answers[id]...)
	}
	return hops
}

// hasAddress reports whether an IP address leads from a member to this host.
func (o *Outage) hasAddress(address, from string) bool {
	ip := net.ParseIP(address)
	if ip.IsLoopback() {
		return from == o.Self.ID
	}
	own, _ := net.InterfaceAddrs() // without them, no listener is known to lead here
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(ip)
	})
}

// deafPeers returns the other hosts of a service on which the saved path fails already. If that is all of them, the outage fails
// without a hand-over, unless one may serve once it leads.
func (o *Outage) deafPeers(ctx context.Context, service string, healthy bool) (avoid map[string]bool, err error) {
	peers := o.ClusterOf(service)
	delete(peers, o.Self.ID)
	faults := local.AskAll(peers, func(id string) (hopFault, bool) {
		for _, hop := range o.path().Hops {
			if hop.Member != "" {
				continue
			}
			if fault := o.compareHop(ctx, hop, id); len(fault.lost) > 0 {
				return fault, true
			}
		}
		return hopFault{}, false
	})
	avoid = map[string]bool{}
	var certain []string
	for _, id := range slices.Sorted(maps.Keys(faults)) {
		avoid[id] = true
		if len(faults[id].lost.With(clientcheck.Failed, clientcheck.Refused)) > 0 {
			certain = append(certain, faults[id].String())
		}
	}
	switch {
	case len(avoid) < len(peers):
		return avoid, ctx.Err()
	case len(certain) < len(peers), !healthy:
		return nil, ctx.Err()
	}
	return nil, o.breakPath(ctx, service, "no other host would serve its clients: "+certain[0])
}

// successorPolls is how long the new leader's host may take to serve, in units of Config.Poll. pgbouncer retries a server after 15 s.
const successorPolls = 30

// comparePath waits until the saved path works with the new leader. If it does not, the leadership comes back, and the outage fails.
func (o *Outage) comparePath(ctx context.Context, s host.Service) error {
	p := o.path()
	if p.Service != s.Name {
		return nil
	}
	leader, err := o.awaitOtherLeader(ctx, s.Name, s.Timeout)
	if err != nil {
		return err
	}
	hops := p.Hops
	began := time.Now()
	limit := max(HealthWaitOf(o.Options), clientPolls*o.Poll) // a balancer takes several checks to find the new leader
	err = o.Await(ctx, limit, "the clients of "+s.Name+" to reach "+o.Members[leader].Name, func() (final bool, err error) {
		for ; len(hops) > 0; hops = hops[1:] {
			if fault := o.compareHop(ctx, hops[0], leader); len(fault.lost) > 0 {
				late := hops[0].Member == "" && time.Since(began) >= successorPolls*o.Poll
				refused := len(fault.lost.With(clientcheck.Refused)) > 0 // further tries could lock the account
				return late || refused, step.Failure(fault.String())
			}
		}
		return true, nil
	})
	if step.IsFailure(err) {
		why := fmt.Sprintf("its clients were served before the hand-over to %s, but then %v", o.Members[leader].Name, err)
		return o.breakPath(ctx, s.Name, why)
	}
	if err != nil {
		return err
	}
	*p = journal.Path{}
	return o.Save()
}

// hopFault holds the checks that a hop has lost, if any.
type hopFault struct {
	service, host string
	lost          clientcheck.List
}

func (f hopFault) String() string { return fmt.Sprintf("at %s on %s, %s", f.service, f.host, f.lost) }

// compareHop repeats the checks of a hop. The new leader's host has other addresses, so there a step may pass at any.
func (o *Outage) compareHop(ctx context.Context, hop journal.Hop, leader string) hopFault {
	id, service := cmp.Or(hop.Member, leader), hop.Service
	if hop.Member == "" {
		service = cmp.Or(o.ClusterOf(service)[leader].Service, service)
	}
	report, err := o.Monitor.AskClients(ctx, id, service, hop.Checks)
	if err != nil || report.Unknown != "" { // as with an older release; the gate judges a member that is silent
		o.Log.Warn("could not compare the clients' path", "host", o.Members[id].Name, "service", service,
			"reason", cmp.Or(report.Unknown, host.ErrorText(err)))
		return hopFault{}
	}
	passed := report.Checks.With(clientcheck.Passed)
	lost := report.Checks.With(clientcheck.Failures...).Where(func(c clientcheck.Check) bool {
		return hop.Checks.Has(c) || hop.Member == "" && hop.Checks.HasStep(c) && !passed.HasStep(c)
	})
	return hopFault{service, o.Members[id].Name, lost}
}

// breakPath records why the outage cannot go on, and returns its failure.
func (o *Outage) breakPath(ctx context.Context, service, why string) error {
	*o.path() = journal.Path{Service: service, Broken: why}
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
		err := o.handBack(ctx, p.Service)
		if step.Retryable(err) {
			return err
		}
		p.Result = o.Self.Name + " keeps the leadership"
		if err != nil {
			p.Result = "the leadership has not come back, so move it by hand: " + err.Error()
		}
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

// handBack undrains this host, and makes its instance the leader again, if it still follows.
func (o *Outage) handBack(ctx context.Context, service string) error {
	peers := o.ClusterOf(service)
	limit := peers[o.Self.ID].Timeout
	var leader string
	survey := func() (final bool, err error) {
		now := o.Monitor.SurveyEach(ctx, peers)
		switch {
		case !now.Healthy[o.Self.ID]:
			return false, step.Failure(o.Self.Name + " does not follow the new leader: " + now.Reasons[o.Self.ID])
		case len(now.Leaders) != 1:
			return false, step.Failure("no instance is the only leader")
		}
		leader = now.Leaders[0]
		return true, nil
	}
	if err := o.Await(ctx, limit, service+" to follow", survey); err != nil {
		return err
	}
	if err := o.Start(ctx); err != nil { // a proxy may have stopped before a late hand-over
		return err
	}
	o.Journal.Drained = nil
	if err := o.Undrain(ctx); err != nil || leader == o.Self.ID {
		return err
	}
	var r host.Result
	err := o.Monitor.CallHost(ctx, leader, limit, pathHandBack, handBackRequest{peers[leader].Service, o.Self.ID}, &r)
	if err := step.ResultError(r, err); err != nil {
		return cmp.Or[error](ctx.Err(), step.Failure(ledger.Brief(err)))
	}
	return o.Await(ctx, limit, service+" to lead again", func() (final bool, err error) {
		if _, err := survey(); err != nil || leader == o.Self.ID {
			return false, err
		}
		return false, step.Failure(o.Members[leader].Name + " leads")
	})
}

func (e *Executor) answerHandBack(ctx context.Context, q handBackRequest) (host.Result, error) {
	p, err := e.Ledger().Look()
	if err != nil {
		return host.Result{}, err
	}
	if _, leased := p.Estate().Of(q.To); !leased {
		return host.Result{}, model.Problemf(model.Refused, "only a host in its turn or its maintenance may ask for a leadership")
	}
	own, err := e.Monitor.Probe(ctx, q.Service)
	if err != nil || !own.Leader { // a call may arrive twice
		return host.Result{}, err
	}
	to := e.NewTask(p).addressesOf(ctx, []string{q.To})
	return e.System.HandOver(ctx, q.Service, own.Image, to, len(to))
}
