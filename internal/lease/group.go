package lease

import (
	"cmp"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/natural"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
)

// Group is a set of hosts with a budget.
type Group struct {
	Name             string
	Service, Cluster string   // set for a cluster of a service
	Hosts            []string // member IDs, sorted
	Budget           int
}

// Shown returns the group with the names of its hosts.
func (g Group) Shown(members map[string]model.Member) model.Group {
	shown := model.Group{Name: g.Name, Service: g.Service, Cluster: g.Cluster, Budget: g.Budget}
	for _, id := range g.Hosts {
		shown.Hosts = append(shown.Hosts, members[id].Name)
	}
	natural.Sort(shown.Hosts)
	return shown
}

// Voters returns the group of Theseus's voters.
func Voters(ids []string) Group { return Group{Name: "the voters of Theseus", Hosts: ids, Budget: 1} }

// Clusters returns the clusters of all services, sorted. An instance whose cluster is unknown is in every cluster of
// its service, and one that has moved is still in its former cluster: to take two clusters for one only costs time.
func Clusters(members map[string]model.Member) (all []Group) {
	hosts := map[string]map[string][]string{} // by service and cluster
	for id, m := range members {
		for _, in := range m.Services {
			if hosts[in.Service] == nil {
				hosts[in.Service] = map[string][]string{}
			}
			for _, cluster := range slices.Compact([]string{in.Cluster, cmp.Or(in.FormerCluster, in.Cluster)}) {
				hosts[in.Service][cluster] = append(hosts[in.Service][cluster], id)
			}
		}
	}
	for _, service := range slices.Sorted(maps.Keys(hosts)) {
		clusters := hosts[service]
		for _, cluster := range slices.Sorted(maps.Keys(clusters)) {
			g := Group{Name: service, Service: service, Cluster: cluster, Hosts: clusters[cluster]}
			certain := len(g.Hosts)
			if cluster != "" {
				g.Name += " cluster " + cluster
				g.Hosts = append(g.Hosts, clusters[""]...)
			} else if len(clusters) > 1 {
				continue
			}
			slices.Sort(g.Hosts)
			g.Budget = budgetOf(g, certain, members)
			all = append(all, g)
		}
	}
	return all
}

// budgetOf returns the lowest max-unavailable of a cluster's instances. A percentage refers to size.
func budgetOf(g Group, size int, members map[string]model.Member) int {
	budget := size
	for _, id := range g.Hosts {
		in := members[id].Instance(g.Service)
		if slices.Contains(in.Commands, string(manifest.Leader)) {
			return 1
		}
		budget = min(budget, manifest.Unavailable(in.MaxUnavailable, size))
	}
	return budget
}

// Groups returns all groups but the voters. apart is the label of the option apart, or "".
func (e Estate) Groups(apart string) []Group {
	all := append(Clusters(e.Members), e.labelled(apart)...)
	unknown := Group{Name: "the hosts without a known service", Budget: 1}
	for id, m := range e.Members {
		if len(m.Services) == 0 && e.Labels[id][apart] == "" {
			unknown.Hosts = append(unknown.Hosts, id)
		}
	}
	if len(unknown.Hosts) == 0 {
		return all
	}
	slices.Sort(unknown.Hosts)
	return append(all, unknown)
}

// labelled returns a group for each value of a label.
func (e Estate) labelled(label string) (all []Group) {
	hosts := map[string][]string{}
	for id, labels := range e.Labels {
		if value := labels[label]; value != "" {
			hosts[value] = append(hosts[value], id)
		}
	}
	for _, value := range slices.Sorted(maps.Keys(hosts)) {
		slices.Sort(hosts[value])
		all = append(all, Group{Name: "the hosts with " + label + "=" + value, Hosts: hosts[value], Budget: 1})
	}
	return all
}
