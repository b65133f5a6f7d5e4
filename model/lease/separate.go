package lease

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// From protocol level 13 on, each package of services has an upgrade of its own, which is called separate. Such upgrades take
// turns at the same time on different hosts, unless they are linked. One that has no turn holds nobody up.

// IsSeparate reports whether a run, which may be nil, is a separate upgrade.
func (e Estate) IsSeparate(up *model.Upgrade) bool {
	return e.Level13 && up != nil && kind.Ships(up.Archive)
}

// Linked reports whether the work of one upgrade of services can make the instances of the other fail, by their manifests.
func (e Estate) Linked(a, b *model.Upgrade) bool {
	reliesOnAny := func(up, other *model.Upgrade) bool {
		return slices.ContainsFunc(other.Archive.Services, func(s model.ServiceBuild) bool { return e.relies(up, s.Name) })
	}
	return reliesOnAny(a, b) || reliesOnAny(b, a)
}

// LinkedTo is Linked for a service that has work of the run with that ID, which may have left the record.
func (e Estate) LinkedTo(up *model.Upgrade, service, run string) bool {
	i := slices.IndexFunc(e.Runs, func(other *model.Upgrade) bool { return other.ID == run })
	return e.relies(up, service) || i >= 0 && e.Linked(up, e.Runs[i])
}

// relies reports whether a service is in a run's package, is among its companions, or stands in front of one of its services.
func (e Estate) relies(up *model.Upgrade, service string) bool {
	inPackage := func(name string) bool { return up.Archive.Build(name) != nil }
	if inPackage(service) {
		return true
	}
	if rules := up.Archive.Rules; rules != nil {
		if _, named := rules.Companions[service]; named {
			return true
		}
	}
	for _, m := range e.Members {
		if proxy := m.Instance(service); proxy != nil && slices.ContainsFunc(proxy.Fronts, inPackage) {
			return true
		}
	}
	return false
}

// stops reports whether the work under a lease may stop a service on its host.
func (l Lease) stops(service string) bool {
	if kind.Of(l.Run).HasPasses {
		return l.Run.Archive.Build(service) != nil
	}
	return !l.ofTheseus()
}

// Interrupts reports whether the work under another's lease may stop an instance that an upgrade of services relies on.
func (e Estate) Interrupts(l Lease, up *model.Upgrade) bool {
	return slices.ContainsFunc(e.Members[l.Host].Services, func(in model.Instance) bool {
		if !l.stops(in.Service) {
			return false
		}
		if up.Archive.Build(in.Service) == nil && e.relies(up, in.Service) {
			return true
		}
		return slices.ContainsFunc(up.Members, func(row model.Progress) bool {
			peer := Counterpart(e.Members[row.ID], in) // it may have another name
			return peer != nil && peer.Service == row.Service
		})
	})
}

// Independent reports whether a lease and a run belong to separate upgrades that need not mind each other.
func (e Estate) Independent(l Lease, up *model.Upgrade) bool {
	return e.IsSeparate(l.Run) && e.IsSeparate(up) && !e.Linked(l.Run, up) && !e.Interrupts(l, up)
}

// Foreign returns the leases of other owners than a run.
func (e Estate) Foreign(up *model.Upgrade) []Lease {
	return slices.DeleteFunc(e.Leases(), func(l Lease) bool { return l.SameOwner(Lease{Run: up}) })
}

// KeepsServicesOff reports whether a run is an upgrade of Theseus that has changed a member, and is neither completed nor taken back.
func (e Estate) KeepsServicesOff(up *model.Upgrade) bool {
	return kind.Of(up).MovesCluster && Reserves(up, "") && !e.BeforeFirstTurn(up)
}

// restartsMembers is KeepsServicesOff while that upgrade is at work. Only then does it hold up the rollback of a service.
func (e Estate) restartsMembers(up *model.Upgrade) bool {
	return e.KeepsServicesOff(up) && up.Phase.Status() == "working" && up.Paused == nil
}

// GoesBack reports whether the next turn of a run reverts a host.
func GoesBack(up *model.Upgrade) bool {
	return up.Phase == model.PhaseReverting || up.Phase == model.PhaseFailed || up.Rollback != ""
}

// separateYieldsTo is Rule.yieldsTo if the owner or the other run is a separate upgrade.
func (r Rule) separateYieldsTo(up *model.Upgrade) bool {
	e, own := r.estate, r.owner.Run
	switch {
	case own == nil, own.ID == up.ID:
		return false
	case kind.Of(up).MovesCluster && GoesBack(own):
		return e.restartsMembers(up)
	case kind.Of(up).MovesCluster:
		return e.KeepsServicesOff(up)
	case kind.Of(own).TakesHost:
		return risksPointByHandOver(up)
	}
	oneRestarts := !e.IsSeparate(own) || !e.IsSeparate(up)
	return oneRestarts && own.Archive.SharesName(up.Archive)
}

// risksPointByHandOver reports whether an upgrade would lose its way back if a host with the new version became the leader.
func risksPointByHandOver(up *model.Upgrade) bool {
	untilLeader := func(b model.ServiceBuild) bool { return b.Rollback == model.RollbackUntilLeader }
	return up.NoReturn == nil && slices.ContainsFunc(up.Archive.Services, untilLeader)
}

// SoakStands returns the other work for which the soak's clock of an upgrade stands, or "".
func (e Estate) SoakStands(up *model.Upgrade) string {
	if !e.IsSeparate(up) {
		return ""
	}
	for _, l := range e.Foreign(up) {
		if e.Interrupts(l, up) {
			return e.Describe(l)
		}
	}
	return ""
}

// BarsRollback returns the other work for which the rollback of a soaking upgrade could not begin, or "". The turn of another
// service on one of its hosts does not count, since a rollback is the next to get that host.
func (e Estate) BarsRollback(up *model.Upgrade) string {
	if !e.IsSeparate(up) {
		return ""
	}
	if i := slices.IndexFunc(e.Runs, e.restartsMembers); i >= 0 {
		return Title(e.Runs[i]) + " is in progress"
	}
	for _, l := range e.Foreign(up) {
		if e.excludes(l, Lease{Run: up}) || e.Interrupts(l, up) {
			return e.Describe(l)
		}
	}
	return ""
}
