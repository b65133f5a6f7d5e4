package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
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

// recordPath tries the path to this host's leader of a service, and saves the checks that pass. tested is Path.Tested.
func (o *Outage) recordPath(ctx context.Context, service string, tested []string) error {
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
		if err := o.warnOfHop(ctx, hopFault{service: s.Name, host: o.Self.Name, unchecked: report.Unknown}); err != nil {
			return err
		}
		if passed := report.Checks.With(manifest.CheckPassed); len(passed) > 0 {
			hops = append(hops, journal.Hop{Service: s.Name, Checks: passed})
		}
	}
	hops = append(hops, o.balancerHops(ctx)...)
	if len(hops)+len(tested) == 0 {
		return nil
	}
	*o.path() = journal.Path{Service: service, Hops: hops, Tested: tested}
	return o.Save()
}

// balancerHops asks this host's balancers, or else those of the other hosts. One that does not answer shows no path.
func (o *Outage) balancerHops(ctx context.Context) (hops []journal.Hop) {
	balancers := map[string][]string{} // services by member
	for id, m := range o.Members {
		for _, in := range m.Services {
			if in.Healthy && recipe.Balances(in.Program) {
				balancers[id] = append(balancers[id], in.Service)
			}
		}
	}
	if own := balancers[o.Self.ID]; own != nil {
		balancers = map[string][]string{o.Self.ID: own}
	}
	answers := local.AskAll(balancers, func(id string) (hops []journal.Hop, keep bool) {
		leadsHere := func(c manifest.ClientCheck) bool { return len(c.Servers) == 1 && o.hasAddress(c.Servers[0], id) }
		for _, service := range balancers[id] {
			report, _ := o.Monitor.AskClients(ctx, id, service, nil)
			if passed := report.Checks.With(manifest.CheckPassed).Where(leadsHere); len(passed) > 0 {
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

// hasAddress reports whether IP:PORT leads from a member to this host.
func (o *Outage) hasAddress(server, from string) bool {
	address, _, _ := net.SplitHostPort(server) // anything else is no address of this host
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
// without a hand-over, unless one may serve once it leads. failing are the hosts whose own test fails, which are avoided too.
func (o *Outage) deafPeers(ctx context.Context, service string, healthy bool, failing []string) (avoid map[string]bool, err error) {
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
		if len(faults[id].lost.With(manifest.CheckFailed, manifest.CheckRefused)) > 0 {
			certain = append(certain, faults[id].String())
		}
	}
	withFailing := maps.Clone(avoid)
	for _, id := range failing {
		withFailing[id] = true
	}
	switch {
	case len(withFailing) < len(peers):
		return withFailing, ctx.Err()
	case len(avoid) < len(peers):
		return avoid, ctx.Err()
	case len(certain) < len(peers), !healthy:
		return nil, ctx.Err()
	}
	return nil, o.breakPath(ctx, journal.Path{Service: service, Broken: "no other host would serve its clients: " + certain[0]})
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
	err = o.awaitPath(ctx, leader)
	if step.IsFailure(err) {
		why := fmt.Sprintf("its clients were served before the hand-over to %s, but then %v", o.Members[leader].Name, err)
		return o.breakPath(ctx, journal.Path{Service: s.Name, Broken: why})
	}
	if err != nil {
		return err
	}
	*p = journal.Path{}
	return o.Save()
}

func (o *Outage) awaitPath(ctx context.Context, leader string) error {
	for _, hop := range o.path().Hops {
		if err := o.awaitHop(ctx, hop, leader); err != nil {
			return err
		}
	}
	if slices.Contains(o.path().Tested, leader) {
		return o.awaitPeerTests(ctx, leader)
	}
	return nil
}

func (o *Outage) awaitHop(ctx context.Context, hop journal.Hop, leader string) error {
	limit := successorPolls * o.Poll
	if hop.Member != "" { // a balancer takes several checks to find the new leader
		limit = max(HealthWaitOf(o.Options), clientPolls*o.Poll)
	}
	return o.Await(ctx, limit, "the clients of "+o.path().Service+" to reach "+o.Members[leader].Name, func() (final bool, err error) {
		fault := o.compareHop(ctx, hop, leader)
		if len(fault.lost) == 0 {
			return true, o.warnOfHop(ctx, fault)
		}
		refused := len(fault.lost.With(manifest.CheckRefused)) > 0 // further tries could lock the account
		return refused, step.Failure(fault.String())
	})
}

// hopFault holds the checks that a hop has lost, if any.
type hopFault struct {
	service, host string
	lost          manifest.CheckList
	unchecked     string // why the hop is left out
}

func (f hopFault) String() string { return fmt.Sprintf("at %s on %s, %s", f.service, f.host, f.lost) }

func (o *Outage) warnOfHop(ctx context.Context, f hopFault) error {
	if f.unchecked == "" {
		return nil
	}
	return o.warn(ctx, fmt.Sprintf("the hand-over could not try the clients' path at %s on %s: %s", f.service, f.host, f.unchecked))
}

// compareHop repeats the checks of a hop. The new leader's host has other addresses, so there a step may pass at any.
func (o *Outage) compareHop(ctx context.Context, hop journal.Hop, leader string) hopFault {
	id := cmp.Or(hop.Member, leader)
	fault := hopFault{service: hop.Service, host: o.Members[id].Name}
	if hop.Member == "" {
		fault.service = cmp.Or(o.ClusterOf(hop.Service)[leader].Service, hop.Service)
	}
	report, err := o.Monitor.AskClients(ctx, id, fault.service, hop.Checks)
	if err != nil {
		report.Unknown = ledger.Brief(err)
	}
	failed, passed := report.Checks.With(manifest.CheckFailures...), report.Checks.With(manifest.CheckPassed)
	switch {
	case report.Unsupported:
		fault.unchecked = report.Unknown
	case report.Unknown != "":
		fault.lost = manifest.CheckList{{Step: "the run of the client checks", Result: manifest.CheckUnreached, Detail: report.Unknown}}
	case hop.Member != "":
		fault.lost = slices.Concat(failed, o.stillLeadHere(passed, id)).Where(hop.Checks.Has)
	default:
		fault.lost = failed.Where(func(c manifest.ClientCheck) bool {
			passesNowhere := hop.Checks.HasStep(c) && !passed.HasStep(c)
			return hop.Checks.Has(c) || passesNowhere
		})
	}
	return fault
}

// stillLeadHere fails the checks of a member's balancer that the old leader may have answered.
func (o *Outage) stillLeadHere(passed manifest.CheckList, member string) (failed manifest.CheckList) {
	for _, c := range passed {
		if slices.ContainsFunc(c.Servers, func(server string) bool { return o.hasAddress(server, member) && o.pathHasPort(server) }) {
			c.Result = manifest.CheckUnreached
			c.Detail = "the balancer still sends its clients to " + o.Self.Name
			failed = append(failed, c)
		}
	}
	return failed
}

// pathHasPort reports whether IP:PORT has a port of the leader or its proxy. A balancer may also lead to other services of this host.
func (o *Outage) pathHasPort(server string) bool {
	_, port, _ := net.SplitHostPort(server)
	return slices.ContainsFunc(o.path().Hops, func(hop journal.Hop) bool {
		atPort := func(c manifest.ClientCheck) bool { return strings.HasSuffix(c.Target, ":"+port) }
		return hop.Member == "" && slices.ContainsFunc(hop.Checks, atPort)
	})
}
