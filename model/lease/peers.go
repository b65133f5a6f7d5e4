package lease

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
)

// Strays returns the hosts that the instances of a cluster list as peers, and that its group lacks. Separate networks may
// repeat an address, so one that a host of the group has leads to no other host.
func (g Group) Strays(members map[string]model.Member) (hosts []string) {
	listed := map[string]bool{}
	for _, in := range g.Certain {
		if g.names.main(in.Cluster) != g.Cluster {
			continue // it has moved, and lists the peers of its new cluster
		}
		for _, address := range in.Peers {
			listed[address] = true
		}
	}
	for _, id := range g.Hosts {
		for _, address := range members[id].PeerAddresses {
			delete(listed, address)
		}
	}
	if len(listed) == 0 {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(members)) {
		sharesBudget := func(in model.Instance) bool { return in.Cluster != "" && g.names.main(in.Cluster) == g.Cluster }
		if slices.ContainsFunc(members[id].Services, sharesBudget) {
			continue // such as an arbitrator with a manifest of its own
		}
		if slices.ContainsFunc(members[id].PeerAddresses, func(address string) bool { return listed[address] }) {
			hosts = append(hosts, id)
		}
	}
	return hosts
}

// withStrays returns a group for each cluster that has strays. The start of a run refuses those, but a maintenance does not,
// and they may appear in a run that has begun.
func withStrays(clusters []Group, members map[string]model.Member) (all []Group) {
	for _, g := range clusters {
		if strays := g.Strays(members); len(strays) > 0 {
			hosts := slices.Concat(g.Hosts, strays)
			slices.Sort(hosts)
			all = append(all, Group{Name: "the peers of " + g.Name, Hosts: hosts, Budget: g.Budget, Services: g.Services})
		}
	}
	return all
}
