package executor

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Successors returns the IDs of the other members. Those that have had their turn come first, so that
// a leadership moves only once.
func (t *Task) Successors() (done, rest []string) {
	for _, id := range slices.Sorted(maps.Keys(t.Members)) {
		hadTurn := func(row model.Progress) bool {
			inPass := row.Service == "" || row.Service == t.Upgrade.Pass
			return row.ID == id && inPass && rollout.Finished(row) != t.Upgrade.TurnOf(t.Self.ID).Back
		}
		switch {
		case id == t.Self.ID:
		case t.HasTurn(t.Upgrade) && slices.ContainsFunc(t.Upgrade.Members, hadTurn):
			done = append(done, id)
		default:
			rest = append(rest, id)
		}
	}
	return done, rest
}

// runHandOver runs a service's hand-over command, with the addresses of its other hosts.
func (t *Task) runHandOver(ctx context.Context, service, image string) error {
	lookup, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	peers := t.ClusterOf(service)
	resolve := func(ids []string) (all []netip.Addr) {
		for _, id := range ids {
			if name, _, err := net.SplitHostPort(t.Members[id].Raft); err == nil && maySucceed(t.Members[id], peers[id].Service) {
				// Ignore errors: without addresses, the service chooses its own successor.
				addresses, _ := net.DefaultResolver.LookupNetIP(lookup, "ip", name)
				for _, address := range addresses {
					all = append(all, address.Unmap())
				}
			}
		}
		return all
	}
	done, rest := t.Successors()
	preferred := resolve(done)
	r, err := t.System.HandOver(ctx, service, image, slices.Concat(preferred, resolve(rest)), len(preferred))
	return step.ResultError(r, cmp.Or(err, ctx.Err()))
}

// maySucceed reports whether a member's host should take over a service. Clients may reach the service through
// another one, so all services of that host must be healthy.
func maySucceed(m model.Member, service string) bool {
	return m.Instance(service) != nil &&
		!slices.ContainsFunc(m.Services, func(in model.Instance) bool { return in.Service != service && !in.Healthy })
}
