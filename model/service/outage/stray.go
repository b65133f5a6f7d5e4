package outage

import (
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// This file has the instances that an outage has not planned for: those that were adopted later, and those that are
// held although no outage on record has them.

// Stray returns why an instance must be held although no outage has it, or "". all holds the outages on record.
func Stray(member string, in model.Instance, all []model.Outage, points []model.DataPoint) string {
	clusterKnown := in.Cluster != "" || in.ClusterFrom == model.ClusterFromNowhere
	if in.Registered || !clusterKnown || Covers(all, member, in.Service) {
		return ""
	}
	for _, p := range points {
		if p.Service == in.Service && p.Cluster == in.Cluster && manifest.Lower(in.Version, p.Version) {
			return fmt.Sprintf("its version %s is older than the data, which a migration has converted for %s",
				in.Version, p.Version)
		}
	}
	for _, o := range all {
		peers := sharing(o.Instances, model.OutageInstance{Service: in.Service, Cluster: in.Cluster})
		if len(peers) == 0 || len(o.Begun) == 0 {
			continue
		}
		dataIsNew := o.Stage == model.OutageStarting || o.Stage == model.OutageUpgraded
		if !dataIsNew {
			return "it was adopted during the outage of " + o.Package
		}
		if in.Image != peers[0].Target && !manifest.Lower(peers[0].From, in.Version) {
			return fmt.Sprintf("its version %s is older than the data, which the migration %s has converted",
				in.Version, Names(o.Begun))
		}
	}
	return ""
}

// Covers reports whether one of some unfinished outages has the instance of a member.
func Covers(all []model.Outage, member, service string) bool {
	return slices.ContainsFunc(all, func(o model.Outage) bool {
		return o.BarsRollback() && o.Stage != model.OutageUpgraded && o.Instance(member, service) != nil
	})
}

// WithHolds returns the outage of an upgrade, with the held instances of its services that no outage has. left holds
// the outages of other packages. A hold from an outage that is not on record leaves the data unknown.
func WithHolds(up *model.Upgrade, members map[string]model.Member, left []model.Outage) *model.Outage {
	o := model.Outage{Package: up.Archive.Service, Stage: model.OutageStopping, Halted: true, Observed: true}
	if up.Outage.BarsRollback() {
		o = *up.Outage
	}
	var held []model.OutageInstance
	for _, id := range slices.Sorted(maps.Keys(members)) {
		for _, in := range members[id].Services {
			known := o.Instance(id, in.Service) != nil || Covers(left, id, in.Service)
			if in.Hold == nil || up.Archive.Build(in.Service) == nil || known {
				continue
			}
			o.Unknown = o.Unknown || in.Hold.Origin != ""
			held = append(held, model.OutageInstance{Member: id, Service: in.Service, Cluster: in.Cluster,
				From: in.Hold.From, Origin: in.Hold.Origin, Held: true})
		}
	}
	if len(held) == 0 {
		return up.Outage
	}
	o.Instances = slices.Concat(o.Instances, held)
	return &o
}

// Latecomers returns the IDs of the hosts that have an instance on the data of an outage, and are not a part of it.
func Latecomers(up *model.Upgrade, members map[string]model.Member) (ids []string) {
	o := up.Outage
	data := o.Begun
	if !o.Stage.Back() {
		data = slices.Concat(o.Due, o.Begun)
	}
	for _, user := range Users(up, members, data) {
		if o.Instance(user.Host, user.Service) == nil && !slices.Contains(ids, user.Host) {
			ids = append(ids, user.Host)
		}
	}
	return ids
}

// addLatecomers adds the instances that have joined a converted cluster since the outage was planned.
func addLatecomers(up *model.Upgrade, members map[string]model.Member) {
	o := up.Outage
	for _, user := range Users(up, members, o.Begun) {
		if o.Instance(user.Host, user.Service) == nil {
			o.Instances = append(o.Instances, model.OutageInstance{Member: user.Host, Service: user.Service,
				Cluster: user.Cluster})
		}
	}
}

// strand takes the instances out of an outage that have no version for the old data. They stay held.
func strand(up *model.Upgrade, members map[string]model.Member) {
	o := up.Outage
	var returning []model.OutageInstance
	for _, in := range o.Instances {
		now := members[in.Member].Instance(in.Service)
		if in.Origin == "" && fitsOldData(up, in, now.Version) {
			in.From, in.Origin = now.Version, now.Image
		}
		if in.Origin == "" {
			o.Stranded = append(o.Stranded, members[in.Member].Name)
			continue
		}
		returning = append(returning, in)
	}
	o.Instances = returning
}

// fitsOldData reports whether an instance without an origin may run its own version after the way back.
func fitsOldData(up *model.Upgrade, in model.OutageInstance, version string) bool {
	if b := up.Archive.Build(in.Service); b != nil && up.Outage.Restored && manifest.Lower(version, b.Version) {
		return true
	}
	return slices.ContainsFunc(sharing(up.Outage.Instances, in), func(peer model.OutageInstance) bool {
		return peer.Origin != "" && manifest.SameVersion(peer.From, version)
	})
}

// Serving reports whether all instances of an outage are healthy, and on which side of its migrations they are.
func Serving(o *model.Outage, members map[string]model.Member) (onOld, onNew bool) {
	all := present(o.Instances, members)
	old := 0
	for _, in := range all {
		now := members[in.Member].Instance(in.Service)
		if !now.Healthy || now.Hold != nil {
			return false, false
		}
		if now.Image == in.Origin && in.Origin != in.Target {
			old++
		}
	}
	return len(all) > 0 && old == len(all), len(all) > 0 && old == 0
}

// Points returns the points of no return that an outage sets once it can no longer be undone.
func Points(o *model.Outage, members map[string]model.Member) (all []model.DataPoint) {
	if o == nil || len(o.Begun) == 0 {
		return nil
	}
	instances := present(o.Instances, members)
	for _, in := range instances {
		p := model.DataPoint{Service: in.Service, Cluster: in.Cluster}
		for _, peer := range sharing(instances, in) {
			version := members[peer.Member].Instance(peer.Service).Version
			if p.Version == "" || manifest.Lower(version, p.Version) {
				p.Version = version
			}
		}
		if !manifest.SameVersion(p.Version, in.From) && !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	return all
}
