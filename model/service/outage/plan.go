// Package outage has the rules of an outage, in which a service is stopped for its offline migrations. It does no I/O.
//
// Package fsm applies the log by Enter, MayEnter and Halt, so a change of their results needs a new protocol level.
package outage

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/service"
)

// Possible reports whether an upgrade may need an outage: it has offline migrations, or continues an earlier outage.
func Possible(up *model.Upgrade) bool {
	return up.Outage != nil || len(up.Archive.MigrationsOf(model.Offline)) > 0
}

// Planned reports whether the present run of an upgrade has yet to begin its outage.
func Planned(up *model.Upgrade) bool {
	o := up.Outage
	return o != nil && o.Stage == model.OutagePlanned && o.Run == up.RunID()
}

// Plan returns the outage for the migrations that are due, or nil if every instance can have an ordinary turn. It
// continues the upgrade's earlier outage.
func Plan(up *model.Upgrade, members map[string]model.Member, due []model.Conversion) *model.Outage {
	o := &model.Outage{Package: up.Archive.Service, Run: up.RunID(), Stage: model.OutagePlanned, Due: due, Observed: true}
	if up.Outage.BarsRollback() {
		continueFrom(o, up.Outage, members)
	}
	if len(o.Begun) == 0 || o.Outdated {
		DropBackups(o)
		o.Found = due
	}
	for i := range o.Instances {
		in := &o.Instances[i]
		now := members[in.Member].Instance(in.Service)
		in.Converts, in.Pending, in.Failure = false, false, ""
		in.Spared = !in.Held && now.Healthy && now.Image != in.Origin
	}
	for _, user := range Users(up, members, due) {
		row := RowOf(up, user.Host, user.Service)
		if row == nil {
			continue // see Outsiders
		}
		if o.Instance(user.Host, user.Service) == nil {
			o.Instances = append(o.Instances, model.OutageInstance{Member: user.Host, Service: user.Service,
				Cluster: user.Cluster, From: row.From, Origin: row.Image})
		}
		in := o.Instance(user.Host, user.Service)
		in.Converts, in.Spared = true, false
	}
	for i, in := range o.Instances {
		if b := up.Archive.Build(in.Service); b != nil {
			o.Instances[i].Target = b.Image
		}
	}
	if len(Stopping(o)) == 0 {
		return nil
	}
	return o
}

// continueFrom gives a new outage the instances and the state of the data that an earlier one has left.
func continueFrom(o, before *model.Outage, members map[string]model.Member) {
	o.Begun, o.Found = slices.Clone(before.Begun), slices.Clone(before.Found)
	o.Served = before.Converted() && MayHaveServed(before, members)
	o.Started, o.Copies = before.Started, before.Copies
	o.Owed = before.Owed
	o.Unknown, o.Outdated = before.Unknown, before.Outdated
	o.Instances = present(before.Instances, members)
	followClusters(o, members)
}

// followClusters gives the instances their present clusters, as after an operator has told separate databases apart.
// A migration has begun in the database of the host that has run it.
func followClusters(o *model.Outage, members map[string]model.Member) {
	renamed := map[string]string{}
	for _, in := range o.Instances {
		if _, known := renamed[in.Cluster]; !known || hasBackup(in) {
			renamed[in.Cluster] = members[in.Member].Instance(in.Service).Cluster
		}
	}
	for _, list := range [][]model.Conversion{o.Begun, o.Found} {
		for i, c := range list {
			if name, known := renamed[c.Cluster]; known {
				list[i].Cluster = name
			}
		}
	}
	for i, in := range o.Instances {
		o.Instances[i].Cluster = members[in.Member].Instance(in.Service).Cluster
	}
}

// MayBeRevert reports whether a package continues another one's outage. If its checks find no work, it may be a revert
// of the code, which is older than the data.
func MayBeRevert(up *model.Upgrade) bool {
	if !up.Outage.Converted() {
		return false
	}
	return slices.ContainsFunc(up.Outage.Instances, func(in model.OutageInstance) bool {
		b := up.Archive.Build(in.Service)
		ofOutage := in.Origin != ""
		return b != nil && ofOutage && b.Image != in.Target
	})
}

// present returns the instances that the members still report.
func present(all []model.OutageInstance, members map[string]model.Member) (kept []model.OutageInstance) {
	for _, in := range all {
		if members[in.Member].Instance(in.Service) != nil {
			kept = append(kept, in)
		}
	}
	return kept
}

// Stopping returns the instances that an outage stops.
func Stopping(o *model.Outage) (all []model.OutageInstance) {
	for _, in := range o.Instances {
		if !in.Spared {
			all = append(all, in)
		}
	}
	return all
}

// Services returns the names of the services of an outage.
func Services(o *model.Outage) (names []string) {
	for _, in := range o.Instances {
		if !slices.Contains(names, in.Service) {
			names = append(names, in.Service)
		}
	}
	return names
}

// RowOf returns the row of an instance that takes part in a run, or nil.
func RowOf(up *model.Upgrade, member, service string) *model.Progress {
	for i, row := range up.Members {
		if row.ID == member && row.Service == service && row.Step != model.StepExcluded {
			return &up.Members[i]
		}
	}
	return nil
}

// Users returns the instances that may use the data of some conversions, in the run or not.
func Users(up *model.Upgrade, members map[string]model.Member, of []model.Conversion) (all []lease.Placed) {
	for _, conversion := range of {
		m := up.Archive.Migration(conversion.Name)
		if m == nil {
			continue
		}
		for _, c := range service.Clusters(up, m.Service, members) {
			if c.Cluster == conversion.Cluster {
				all = append(all, c.Users...)
			}
		}
	}
	return all
}

// Outsiders returns the IDs of the hosts that an outage needs, and that the run leaves out.
func Outsiders(up *model.Upgrade, members map[string]model.Member, due []model.Conversion) (ids []string) {
	users := Users(up, members, due)
	if up.Outage.BarsRollback() {
		for _, in := range present(up.Outage.Instances, members) {
			users = append(users, lease.Placed{Host: in.Member, Instance: model.Instance{Service: in.Service}})
		}
	}
	for _, user := range users {
		if RowOf(up, user.Host, user.Service) == nil && !slices.Contains(ids, user.Host) {
			ids = append(ids, user.Host)
		}
	}
	return ids
}

// Unfinished reports whether an outage must outlast its upgrade: an instance is held, or does not serve the new
// version from converted data.
func Unfinished(o *model.Outage, members map[string]model.Member) bool {
	if o == nil {
		return false
	}
	return slices.ContainsFunc(present(o.Instances, members), func(in model.OutageInstance) bool {
		now := members[in.Member].Instance(in.Service)
		old := now.Image == in.Origin && in.Origin != in.Target
		return in.Held || o.Converted() && (old || !now.Healthy)
	})
}
