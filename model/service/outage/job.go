package outage

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/service"
)

// NextJob returns the migration that an outage runs or undoes next, with its work. The job is nil if none is left.
func NextJob(up *model.Upgrade, members map[string]model.Member) (model.Migration, *model.ServiceJob) {
	o := up.Outage
	all := up.Archive.MigrationsOf(model.Offline)
	targets := runTargets
	switch {
	case o.Stage == model.OutageUndoing && !o.Restored:
		all, targets = begunInReverse(up), undoTargets
	case o.Stage != model.OutageMigrating:
		return model.Migration{}, nil
	}
	for _, m := range all {
		if clusters := targets(up, members, m); len(clusters) > 0 {
			b := up.Archive.Build(m.Service)
			return m, &model.ServiceJob{Package: up.Archive.Service, Service: b.Name, Version: b.Version, Image: b.Image,
				Clusters: clusters, Stage: o.Stage}
		}
	}
	return model.Migration{}, nil
}

// runTargets returns the clusters in which a migration has yet to run. It runs wherever all users are stopped, even if
// its check has passed, since an earlier migration may give it work.
func runTargets(up *model.Upgrade, members map[string]model.Member, m model.Migration) (all []model.MigrationTarget) {
	if m.AtStart || slices.Contains(up.Migrated, m.Name) {
		return nil
	}
	serves := func(user lease.Placed) bool {
		in := up.Outage.Instance(user.Host, user.Service)
		return in == nil || !in.Converts || !in.Stopped
	}
	for _, c := range service.Clusters(up, m.Service, members) {
		due := slices.Contains(up.Outage.Due, model.Conversion{Name: m.Name, Cluster: c.Cluster})
		if due || !slices.ContainsFunc(c.Users, serves) {
			first := m.Name == up.Archive.MigrationsOf(model.Offline)[0].Name // a later one may have lost its work since
			c.Checked = due && first && up.Outage.Fresh
			if own := undoTarget(up.Outage, members, m, c.Cluster); len(own.Hosts) > 0 {
				c.Hosts = own.Hosts[:1] // its database is the one in the backup, even if the hosts have separate ones
			}
			all = append(all, c.MigrationTarget)
		}
	}
	return all
}

func begunInReverse(up *model.Upgrade) (all []model.Migration) {
	for _, c := range slices.Backward(up.Outage.Begun) {
		if m := up.Archive.Migration(c.Name); m != nil {
			all = append(all, *m)
		}
	}
	return all
}

// undoTargets returns the clusters in which a migration has begun. The backup's host is the only one of its cluster.
func undoTargets(up *model.Upgrade, members map[string]model.Member, m model.Migration) (all []model.MigrationTarget) {
	for _, c := range up.Outage.Begun {
		if c.Name == m.Name {
			all = append(all, undoTarget(up.Outage, members, m, c.Cluster))
		}
	}
	return all
}

func undoTarget(o *model.Outage, members map[string]model.Member, m model.Migration, cluster string) model.MigrationTarget {
	t := model.MigrationTarget{Cluster: cluster}
	for _, in := range present(o.Instances, members) {
		if in.Service != m.Service || in.Cluster != cluster {
			continue
		}
		if in.Backup != "" {
			return model.MigrationTarget{Cluster: cluster, Hosts: []string{in.Member}, Backup: in.Backup}
		}
		t.Hosts = append(t.Hosts, in.Member)
	}
	return t
}

// Irreversible returns why the migrations that have begun cannot be undone, or "".
func Irreversible(up *model.Upgrade, members map[string]model.Member) string {
	if up.Outage == nil {
		return ""
	}
	if up.Outage.Unknown {
		return unknownData
	}
	for _, c := range up.Outage.Begun {
		m := up.Archive.Migration(c.Name)
		if m == nil || !m.Undo {
			return fmt.Sprintf("the migration %s has begun, and the package has no undo for it", c.Name)
		}
		t := undoTarget(up.Outage, members, *m, c.Cluster)
		if len(t.Hosts) == 0 || m.UndoReadsBackup && t.Backup == "" {
			return fmt.Sprintf("the migration %s has begun, and no host in the cluster has the backup for its undo", c.Name)
		}
	}
	return ""
}
