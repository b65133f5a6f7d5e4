package lease

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// This file sorts all instances into groups. To take two clusters for one only costs time, so every doubt joins.

// Clusters returns the clusters of all programs, sorted. A service without a recipe is a program of its own. An instance
// whose cluster is unknown is in every cluster of its program, and one that has moved is still in its former cluster.
func Clusters(members map[string]model.Member) (all []Group) {
	instances := instancesOf(members)
	names := aliasesOf(instances)
	programs := byProgram(instances)
	for _, program := range slices.Sorted(maps.Keys(programs)) {
		clusters := map[string][]Placed{}
		for _, in := range programs[program] {
			for _, name := range slices.Compact([]string{names.main(in.Cluster), names.main(cmp.Or(in.FormerCluster, in.Cluster))}) {
				clusters[name] = append(clusters[name], in)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(clusters)) {
			if name == "" && len(clusters) > 1 {
				continue
			}
			g := groupOf(clusters[name], doubtful(clusters, name))
			g.Service = program
			if services := servicesOf(clusters[name]); len(services) == 1 {
				g.Service = services[0]
			}
			g.Name = g.Service
			g.Cluster = name
			g.names = names
			if name != "" {
				g.Name += " cluster " + name
			}
			all = append(all, g)
		}
	}
	return all
}

// instancesOf returns all instances in the order of their hosts' IDs.
func instancesOf(members map[string]model.Member) (all []Placed) {
	for _, id := range slices.Sorted(maps.Keys(members)) {
		for _, in := range members[id].Services {
			all = append(all, Placed{id, in})
		}
	}
	return all
}

// byProgram keeps the instances of a service together, even if only some of them name a program.
func byProgram(instances []Placed) map[string][]Placed {
	programs := map[string]string{} // by service
	for _, in := range instances {
		programs[in.Service] = cmp.Or(programs[in.Service], in.Program)
	}
	all := map[string][]Placed{}
	for _, in := range instances {
		program := cmp.Or(programs[in.Service], in.Service)
		all[program] = append(all[program], in)
	}
	return all
}

// aliases leads from a name or ID of a cluster to another of the same cluster.
type aliases map[string]string

// aliasesOf joins an ID and all names that env files give to it, unless every instance with that ID has a name.
func aliasesOf(instances []Placed) aliases {
	unnamed := map[string]bool{}
	for _, in := range instances {
		if !named(in.Instance) && in.Cluster != "" {
			unnamed[in.Cluster] = true
		}
	}
	all := aliases{}
	for _, in := range instances {
		if id, name := all.main(in.ClusterID), all.main(in.Cluster); unnamed[in.ClusterID] && id != name {
			all[id] = name
		}
	}
	return all
}

func (a aliases) main(name string) string {
	for a[name] != "" {
		name = a[name]
	}
	return name
}

// doubtful returns the instances that may also belong to one cluster of a program. Those are the ones without an answer and, if
// the cluster is known by its ID, the ones of clusters that are known only by a name.
func doubtful(clusters map[string][]Placed, name string) (all []Placed) {
	byID := slices.ContainsFunc(clusters[name], func(in Placed) bool { return in.ClusterFrom == model.ClusterFromCommand })
	hasID := func(in Placed) bool { return ClusterID(in.Instance) != "" }
	for _, other := range slices.Sorted(maps.Keys(clusters)) {
		mayBeAlias := byID && !slices.ContainsFunc(clusters[other], hasID)
		if other != name && (other == "" || mayBeAlias) {
			all = append(all, clusters[other]...)
		}
	}
	return all
}

// groupOf returns a group whose budget is the lowest max-unavailable of its instances. A percentage refers to the certain ones.
func groupOf(certain, possible []Placed) Group {
	g := Group{Certain: certain, Services: map[string][]string{}}
	size := len(hostsOf(certain))
	g.Budget = size
	for _, in := range slices.Concat(certain, possible) {
		g.Services[in.Host] = append(g.Services[in.Host], in.Service)
		g.Budget = min(g.Budget, manifest.Unavailable(in.MaxUnavailable, size))
		if slices.Contains(in.Commands, string(manifest.Leader)) {
			g.Budget = 1
		}
	}
	g.Hosts = slices.Sorted(maps.Keys(g.Services))
	return g
}

func hostsOf(instances []Placed) (hosts []string) {
	for _, in := range instances {
		hosts = append(hosts, in.Host)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

func servicesOf(instances []Placed) (names []string) {
	for _, in := range instances {
		names = append(names, in.Service)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// namesakes returns a group for the clusters of different programs that give an equal answer, unless all have the same hosts.
func namesakes(clusters []Group) (all []Group) {
	byName := map[string][]Group{}
	for _, g := range clusters {
		byName[g.Cluster] = append(byName[g.Cluster], g)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		parts := byName[name]
		differs := func(g Group) bool { return !slices.Equal(g.Hosts, parts[0].Hosts) }
		if name == "" || !slices.ContainsFunc(parts, differs) {
			continue
		}
		var instances []Placed
		for _, part := range parts {
			instances = append(instances, part.Certain...)
		}
		g := groupOf(instances, nil)
		g.Name = "cluster " + name + " of " + strings.Join(servicesOf(instances), ", ")
		all = append(all, g)
	}
	return all
}
