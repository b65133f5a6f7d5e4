package turn

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// networkLosses is Condition.NetworkLosses, and also tries the name servers if all of them have been replaced.
func networkLosses(ctx context.Context, now, before condition.Condition) condition.Parts {
	parts, servers := before.Network.Parts, now.Network.NameServers
	lost := now.NetworkLosses(parts)
	resolver, resolved := parts[condition.NoResolution]
	known := func(server string) bool { return slices.Contains(before.Network.NameServers, server) }
	if !resolved || len(servers) == 0 || slices.ContainsFunc(servers, known) || now.Unplugged(parts) {
		return lost
	}
	if !slices.ContainsFunc(servers, func(server string) bool { return answersQueries(ctx, net.JoinHostPort(server, "53")) }) {
		lost[condition.NoResolution] = resolver
	}
	return lost
}

// answersQueries reports whether a name server gives any answer but a failure or a refusal.
func answersQueries(ctx context.Context, server string) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	r := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server)
	}}
	_, err := r.LookupNS(ctx, ".")
	failure, failed := errors.AsType[*net.DNSError](err)
	return err == nil || failed && failure.IsNotFound
}

// essential reports whether the loss of a part is a fault even after the turn, when a person may have moved an address.
func essential(p condition.Part) bool { return p.Vital && p.Address == "" }

func acceptable(p condition.Part) bool { return !essential(p) }

func (v *Comparison) addNetwork(lost condition.Parts, b Baseline, booting bool) {
	for _, text := range lost.Texts() {
		switch part := lost[text]; {
		case !part.Vital, b.Passed != "" && acceptable(part):
			v.Warnings = local.AppendMissing(v.Warnings, text)
		default:
			v.Faults = append(v.Faults, text)
			v.Final = v.Final || !booting && !part.Learnt
		}
	}
}

// leasePolls is how long DHCP or a router's advertisement may take, in units of Config.Poll.
const leasePolls = 60

// NetworkChanges describes what a turn has done to the network so far.
type NetworkChanges struct {
	Damage    []string      // the vital losses
	Grace     time.Duration // how long they may take to return
	Lesser    []string      // other changes on this host that could cut it off
	Isolation []string      // see condition.Condition.Isolation
}

// CompareNetwork compares the network with the baseline of the current turn.
func (k *Keeper) CompareNetwork(ctx context.Context) (c NetworkChanges, err error) {
	b, err := k.Read()
	if err != nil || b.Before.Network.Parts == nil {
		return c, err
	}
	now, err := k.System.Condition(ctx)
	if err != nil {
		return c, err
	}
	now = k.withMoved(ctx, now, b.Before.Network.Parts)
	lost := networkLosses(ctx, now, b.Before)
	maps.DeleteFunc(lost, func(text string, _ condition.Part) bool { return slices.Contains(b.Paused, text) })
	c.Damage = lost.Where(func(p condition.Part) bool { return p.Vital }).Texts()
	switch {
	case now.Booting:
		c.Grace = bootPolls * k.Poll
	case len(lost.Where(func(p condition.Part) bool { return p.Vital && !p.Learnt })) == 0:
		c.Grace = leasePolls * k.Poll
	default:
		c.Grace = GracePolls * k.Poll
	}
	if now.Unplugged(b.Before.Network.Parts) {
		return c, nil
	}
	c.Isolation = now.Isolation(b.Before, b.Excused)
	c.Lesser = lost.Where(func(p condition.Part) bool { return !p.Vital && !p.Learnt }).Texts()
	for _, loss := range now.ChangedFirewall(b.Before) {
		c.Lesser = append(c.Lesser, loss.Text)
	}
	return c, nil
}

// ExcuseStops notes the parts of the network that went with the services which the turn has just stopped. An address need not
// return, since it may follow a service's leader.
func (k *Keeper) ExcuseStops(ctx context.Context) error {
	b, err := k.Read()
	if err != nil || b.Before.Network.Parts == nil {
		return err
	}
	now, err := k.System.Condition(ctx)
	if err != nil {
		return err
	}
	for text, part := range now.NetworkLosses(b.Before.Network.Parts) {
		if part.Address != "" {
			delete(b.Before.Network.Parts, text)
		} else if part.Vital {
			b.Paused = local.AppendMissing(b.Paused, text)
		}
	}
	return k.Write(b)
}
