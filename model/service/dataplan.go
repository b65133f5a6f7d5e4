package service

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
)

// This file decides in which clusters of a service a migration runs, and on which hosts. It does no I/O.
//
// Package fsm applies the log by Clusters, so a change of its results needs a new protocol level.

// Cluster is one cluster of a service, as an upgrade sees it. It has one database.
type Cluster struct {
	// MigrationTarget names it, and lists the hosts that are in the run and have the service.
	model.MigrationTarget
	// InRun is set if the run has an instance that may use its data, even one that is left out.
	InRun bool
	// Behind holds the IDs of the hosts with such an instance that lacks the new version, in the run or not.
	Behind []string
	// Users holds every instance of the package's services that may use its data.
	Users []lease.Placed
}

// Clusters returns the clusters of one service of an upgrade. members is keyed by ID.
func Clusters(up *model.Upgrade, service string, members map[string]model.Member) (all []Cluster) {
	rows := map[string]model.Progress{}
	for _, row := range up.Members {
		rows[row.Key()] = row
	}
	groups := groupsOf(service, members)
	for _, g := range groups {
		c := Cluster{MigrationTarget: model.MigrationTarget{Cluster: g.Cluster}}
		for _, m := range byName(members) {
			for _, in := range m.Services {
				b := up.Archive.Build(in.Service)
				if b == nil || !mayUse(lease.Placed{Host: m.ID, Instance: in}, service, g, groups) {
					continue
				}
				row, inRun := rows[model.Progress{ID: m.ID, Service: in.Service}.Key()]
				c.InRun = c.InRun || inRun
				c.Users = append(c.Users, lease.Placed{Host: m.ID, Instance: in})
				if in.Image != b.Image {
					c.Behind = append(c.Behind, m.ID)
				}
				takesPart := inRun && row.Step != model.StepExcluded
				if takesPart && in.Service == service && g.Owns(m.ID, service) {
					c.Hosts = append(c.Hosts, m.ID)
				}
			}
		}
		c.Behind = slices.Compact(c.Behind)
		all = append(all, c)
	}
	return all
}

// groupsOf returns the clusters in which a service has an instance for certain.
func groupsOf(service string, members map[string]model.Member) (groups []lease.Group) {
	for _, g := range lease.Clusters(members) {
		if slices.ContainsFunc(g.Hosts, func(id string) bool { return g.Owns(id, service) }) {
			groups = append(groups, g)
		}
	}
	return groups
}

// mayUse reports whether an instance may use the data of one among a service's clusters. An instance of another service
// of the package does, unless it names another of those clusters.
func mayUse(in lease.Placed, service string, g lease.Group, all []lease.Group) bool {
	if in.Service == service {
		return slices.Contains(g.Services[in.Host], service)
	}
	named := slices.ContainsFunc(all, func(other lease.Group) bool { return other.Cluster == in.Cluster })
	return !named || in.Cluster == g.Cluster
}

func byName(members map[string]model.Member) (all []model.Member) {
	for _, m := range members {
		all = append(all, m)
	}
	slices.SortFunc(all, func(a, b model.Member) int {
		return cmp.Or(natural.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return all
}

// Unplaced returns the IDs of the run's hosts whose instance of a service names no cluster, while others do.
func Unplaced(up *model.Upgrade, service string, members map[string]model.Member) (ids []string) {
	groups := groupsOf(service, members)
	for _, row := range up.Members {
		placed := slices.ContainsFunc(groups, func(g lease.Group) bool { return g.Owns(row.ID, service) })
		if row.Service == service && !placed {
			ids = append(ids, row.ID)
		}
	}
	return ids
}

// MigrationJob returns the work of a migration in the clusters where it may run now, and the names of the run's other clusters.
// The job is nil if there is no such cluster.
func MigrationJob(up *model.Upgrade, m model.Migration, members map[string]model.Member,
	owed []model.OwedMigration) (job *model.ServiceJob, deferred []string) {
	var ready []model.MigrationTarget
	for _, c := range Clusters(up, m.Service, members) {
		mixed := m.Phase != model.Expand && len(c.Behind) > 0
		switch {
		case !c.InRun:
		case mixed, len(c.Hosts) == 0, m.Phase == model.Contract && owesEarlier(up.Archive, m, c.Cluster, owed):
			deferred = append(deferred, c.Cluster)
		default:
			ready = append(ready, c.MigrationTarget)
		}
	}
	if len(ready) == 0 {
		return nil, deferred
	}
	b := up.Archive.Build(m.Service)
	job = &model.ServiceJob{Package: up.Archive.Service, Service: b.Name, Version: b.Version, Image: b.Image,
		Clusters: ready}
	return job, deferred
}

// owesEarlier reports whether a cluster still needs a migration that the package runs before m. The names of clusters
// compare only within one service.
func owesEarlier(a model.Archive, m model.Migration, cluster string, owed []model.OwedMigration) bool {
	at := slices.IndexFunc(a.Migrations, func(other model.Migration) bool { return other.Name == m.Name })
	earlier := a.Migrations[:at]
	return slices.ContainsFunc(owed, func(o model.OwedMigration) bool {
		sameData := o.Cluster == cluster || o.Service != m.Service
		return sameData && ContinuesOwed(model.Archive{Migrations: earlier}, o)
	})
}

// ContinuesOwed reports whether a package continues an owed migration.
func ContinuesOwed(a model.Archive, o model.OwedMigration) bool {
	m := a.Migration(o.Name)
	return m != nil && m.Service == o.Service
}

// DroppedMigrations returns the owed migrations that an upgrade would leave behind: they are of its services, and not of a
// cluster outside the run, and its package does not declare them.
func DroppedMigrations(up *model.Upgrade, members map[string]model.Member,
	owed []model.OwedMigration) (all []model.OwedMigration) {
	for _, o := range owed {
		if up.Archive.Build(o.Service) == nil || ContinuesOwed(up.Archive, o) {
			continue
		}
		outside := func(c Cluster) bool { return c.Cluster == o.Cluster && !c.InRun }
		if !slices.ContainsFunc(Clusters(up, o.Service, members), outside) {
			all = append(all, o)
		}
	}
	return all
}

// HasCluster reports whether a service has a cluster of that name.
func HasCluster(service, cluster string, members map[string]model.Member) bool {
	return slices.ContainsFunc(groupsOf(service, members), func(g lease.Group) bool { return g.Cluster == cluster })
}

// Lagging returns the IDs of the hosts in one cluster of a job's service that do not have the job's tree in use.
func Lagging(j model.ServiceJob, cluster string, members map[string]model.Member) (ids []string) {
	for _, m := range byName(members) {
		if in := m.Instance(j.Service); in != nil && in.InCluster(cluster) && in.Image != j.Image {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// DataPlace names the data of a cluster in a message.
func DataPlace(service, cluster string) string {
	if cluster == "" {
		return service
	}
	return service + " cluster " + cluster
}
