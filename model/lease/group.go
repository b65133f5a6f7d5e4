package lease

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// Group is a set of hosts with a budget.
type Group struct {
	Name             string
	Service, Cluster string   // set for a cluster; Service is the program if the instances have several names
	Hosts            []string // member IDs, sorted
	Budget           int
	Services         map[string][]string // by host, the services whose health counts
	Certain          []Placed            // the instances, without those that only may belong to it

	names aliases
}

// Has reports whether an instance of a service counts in the group.
func (g Group) Has(service string) bool {
	return slices.ContainsFunc(g.Hosts, func(id string) bool { return slices.Contains(g.Services[id], service) })
}

// hasServiceOf reports whether a host counts in the group with a service of a run.
func (g Group) hasServiceOf(up *model.Upgrade, host string) bool {
	return slices.ContainsFunc(g.Services[host], func(service string) bool { return up.Archive.Build(service) != nil })
}

// Among returns those of a host's instances that count in the group.
func (g Group) Among(host string, instances []model.Instance) []model.Instance {
	return lists.Without(instances, func(in model.Instance) bool { return !slices.Contains(g.Services[host], in.Service) })
}

// Owns reports whether a host's instance is in the cluster by its present answer.
func (g Group) Owns(host, service string) bool {
	return slices.ContainsFunc(g.Certain, func(in Placed) bool {
		return in.Host == host && in.Service == service && g.names.main(in.Cluster) == g.Cluster
	})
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

// Groups returns all groups but the voters. apart is the label of the option apart, or "".
func (e Estate) Groups(apart string) []Group {
	all := Clusters(e.Members)
	if !e.Level9 {
		all = slices.Concat(all, namesakes(all), withStrays(all, e.Members))
	}
	all = append(all, e.labelled(apart)...)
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
