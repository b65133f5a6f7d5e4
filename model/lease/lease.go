// Package lease has the rule that decides whether a host may go out of service. It does no I/O.
// hold*.go has the blackouts and alerts that keep a turn from beginning.
//
// A lease is not a record of its own. It is an open turn, an outage, a maintenance or a member's restart, so it cannot outlive its
// owner, and it never expires. Package fsm applies the log by this rule: a change of its verdicts needs a new protocol
// level.
package lease

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
)

// Lease takes one host out.
type Lease struct {
	Host string // member ID
	// Run or Maintenance is the owner. With neither, the owner is the rolling restart of the members.
	Run         *model.Upgrade
	Maintenance *model.Maintenance
}

// options returns the owner's options, as far as the rule reads them.
func (l Lease) options() (o model.Options) {
	if l.Run != nil {
		return l.Run.Options
	}
	if m := l.Maintenance; m != nil {
		o.Exclude = m.Exclude
		if m.IgnoreQuorum {
			o.Ignore = []string{model.IgnoreQuorum}
		}
	}
	return o
}

// Beside reports whether the owner accepts that hosts of other groups are out.
func (l Lease) Beside() bool {
	return l.options().Beside() || l.Maintenance != nil && l.Maintenance.Beside
}

// SameOwner reports whether two leases belong to one run, to one host's maintenance, or to the members' restart.
func (l Lease) SameOwner(other Lease) bool {
	if l.Run != nil && other.Run != nil {
		return l.Run.ID == other.Run.ID
	}
	if l.Maintenance != nil && other.Maintenance != nil {
		return l.Maintenance.Member == other.Maintenance.Member
	}
	return l.Run == other.Run && l.Maintenance == other.Maintenance
}

// ofTheseus reports whether the owner upgrades or restarts theseusd. Such a lease excludes all others.
func (l Lease) ofTheseus() bool { return l.Maintenance == nil && kind.Of(l.Run).RestartsMember }

// mayStopMember reports whether theseusd may stop under this lease.
func (l Lease) mayStopMember() bool {
	k := kind.Of(l.Run)
	return l.Run == nil || k.RestartsMember || k.MayReboot(l.Run.Archive)
}

// Estate holds the records that the rule reads.
type Estate struct {
	Members      map[string]model.Member // by ID
	Labels       map[string]model.Labels // by member ID
	Runs         []*model.Upgrade        // including the release, while a member catches up with it
	Maintenances []model.Maintenance
	Restarting   string // ID of the member that has the turn in a rolling restart
	// Level9 leaves out the groups that protocol level 9 lacks. Only fsm needs it: a proposer may be stricter than the log.
	Level9 bool
	// Level11 lets a run that accepts unhealthy hosts go beside one that has failed in a bake, if its services are healthy.
	Level11 bool
	// Level12 treats an upgrade whose earlier turns were all reverted like a new one; see BeforeFirstTurn.
	Level12 bool
	// Level13 gives each package of services an upgrade of its own; see separate.go. Unlike the others, it makes the rule less strict.
	Level13  bool
	Attempts []model.Attempt // the open attempts at migrations of services
	// Claims holds the leases that other runs have waited for longer than the one that is judged. Only the leader knows them.
	Claims []Lease
}

// Leases returns the leases that are held.
func (e Estate) Leases() (all []Lease) {
	for _, up := range e.Runs {
		for _, turn := range up.Turns() {
			all = append(all, Lease{Host: turn.Member, Run: up})
		}
		for _, id := range up.Outage.Hosts() {
			all = append(all, Lease{Host: id, Run: up})
		}
	}
	for i, m := range e.Maintenances {
		all = append(all, Lease{Host: m.Member, Maintenance: &e.Maintenances[i]})
	}
	if e.Restarting != "" {
		all = append(all, Lease{Host: e.Restarting})
	}
	return all
}

// Of returns the lease of a host, if it has one.
func (e Estate) Of(host string) (Lease, bool) {
	for _, l := range e.Leases() {
		if l.Host == host {
			return l, true
		}
	}
	return Lease{}, false
}

// BarsAttempt reports whether other work than the outage that a migration's job belongs to keeps it off a host.
func (e Estate) BarsAttempt(host string, j model.Job) bool {
	return slices.ContainsFunc(e.Leases(), func(l Lease) bool {
		switch {
		case l.Run != nil && l.Run.ID == j.Migration.Upgrade:
			return l.Host == host && !l.Run.Outage.Active()
		case e.IsSeparate(l.Run):
			return e.LinkedTo(l.Run, j.OfService().Service, j.Migration.Upgrade)
		}
		return l.Host == host
	})
}

// Disturbed reports whether a host or another of its clusters is out, so that bad health there proves nothing.
func (e Estate) Disturbed(host string) bool {
	m := e.Members[host]
	return slices.ContainsFunc(e.Leases(), func(l Lease) bool {
		shares := func(in model.Instance) bool { return Counterpart(e.Members[l.Host], in) != nil }
		return l.Host == host || slices.ContainsFunc(m.Services, shares)
	})
}

// Describe says why the host of a lease is out.
func (e Estate) Describe(l Lease) string {
	name := e.Members[l.Host].Name
	switch {
	case l.Run != nil:
		return name + " has a turn in " + Title(l.Run)
	case l.Maintenance != nil:
		return fmt.Sprintf("%s is in maintenance by %s until `theseus host maintenance exit %[1]s`", name, l.Maintenance.By)
	}
	return "theseusd is being restarted on " + name
}

// Title names one of several runs.
func Title(up *model.Upgrade) string {
	return kind.Of(up).Name(up.Archive) + " (" + target.Short(up.ID) + ")"
}

// Reserves reports whether a run keeps all other runs away from a host, even between its turns.
func Reserves(up *model.Upgrade, host string) bool {
	return up.Runs > 0 && !up.Completed && kind.Of(up).Reserves(up, host)
}

// Soaks reports whether a finished run of services still watches its instances.
func Soaks(up *model.Upgrade) bool {
	return kind.Of(up).HasPasses && up.Phase == model.PhaseFinished && !up.Completed
}

// HasBegun reports whether a run has granted a turn, in any of its starts.
func HasBegun(up *model.Upgrade) bool {
	return slices.ContainsFunc(up.Members, func(row model.Progress) bool { return row.Attempt > 0 })
}

// MixesVersions reports whether an upgrade may have left some hosts on each version: its current start has granted
// a turn, or a turn of an earlier start was not reverted.
func (e Estate) MixesVersions(up *model.Upgrade) bool {
	if !kind.Of(up).HasPackage {
		return false
	}
	for _, row := range up.Members {
		if row.Attempt > row.Before {
			return true
		}
		if row.Attempt > 0 && kind.UnitOf(up, row, e.Members[row.ID]).Arrived {
			return true
		}
	}
	return false
}

// BeforeFirstTurn reports whether a run has yet to change a host, so that other runs may go ahead of it.
func (e Estate) BeforeFirstTurn(up *model.Upgrade) bool {
	if e.Level12 && kind.Of(up).HasPackage {
		return !e.MixesVersions(up)
	}
	return !HasBegun(up)
}
