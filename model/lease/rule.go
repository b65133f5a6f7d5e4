package lease

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
)

// Seen is the proposer's knowledge beyond the records.
type Seen struct {
	Voters    []string            `json:"voters,omitempty"`
	Silent    []string            `json:"silent,omitempty"`    // members that do not answer, or are not ready
	Unhealthy map[string][]string `json:"unhealthy,omitempty"` // services by member
}

// Hold is the reason why a host may not go out now. The zero value lets it go.
type Hold struct {
	Why string
	// Passing is set if the cause is the work of a run, which has deadlines of its own.
	Passing bool
	// Queued is set if that work is a turn, open or claimed. The owner then has a place in the line for the host.
	Queued bool
}

// Rule judges the requests of one owner at one moment.
type Rule struct {
	estate Estate
	owner  Lease
	seen   Seen
	leases []Lease
	groups map[string][]*tally // by host
}

// tally is a group with the hosts that count against its budget.
type tally struct {
	Group
	out []absence
}

type absence struct {
	Hold
	host   string
	leased bool
	probed bool // in a group of services, only their health counts
	// only is set if a turn stops just the services of this run, and so counts only in their groups.
	only *model.Upgrade
}

// countsIn reports whether the host counts against a group's budget, whatever its health.
func (a absence) countsIn(g Group) bool {
	if a.only != nil {
		return g.hasServiceOf(a.only, a.host)
	}
	return !a.probed || len(g.Services[a.host]) == 0
}

// Rule returns the rule for the owner of a lease, whose Host does not matter.
func (e Estate) Rule(owner Lease, seen Seen) Rule {
	r := Rule{estate: e, owner: owner, seen: seen, leases: e.Leases(), groups: map[string][]*tally{}}
	if !owner.Beside() {
		return r
	}
	apart := []string{owner.options().More[model.OptionApart]}
	groups := e.Groups(apart[0])
	for _, l := range r.leases { // a host that is out keeps the protection that its own run has asked for
		if label := l.options().More[model.OptionApart]; !slices.Contains(apart, label) {
			apart = append(apart, label)
			groups = append(groups, e.labelled(label)...)
		}
	}
	absent := r.absences()
	for _, g := range groups {
		t := r.count(g, absent)
		for _, id := range g.Hosts {
			r.groups[id] = append(r.groups[id], t)
		}
	}
	return r
}

// inWaves reports whether the owner limits its own turns, by the max-unavailable of its package.
func (r Rule) inWaves() bool { return kind.Of(r.owner.Run).HasPasses }

// absences returns, by host, the reasons that count against all of its groups.
func (r Rule) absences() map[string]absence {
	all := map[string]absence{}
	for _, up := range r.estate.Runs {
		if up.Completed || r.inWaves() && up.ID == r.owner.Run.ID || r.estate.IsSeparate(up) { // of the last, only the health counts
			continue
		}
		for _, row := range up.Members {
			earlier, known := all[row.ID]
			if kind.Of(up).LeftIll(row) {
				why := fmt.Sprintf("%s has failed in %s: repair it, and repeat that run or end it with `theseus run stop %s`",
					r.name(row.ID), kind.Of(up).Name(up.Archive), up.ID)
				all[row.ID] = absence{host: row.ID, Hold: Hold{Why: why}, probed: r.accepts(row) && (!known || earlier.probed)}
			}
		}
	}
	for _, id := range r.seen.Silent {
		why := fmt.Sprintf("%s does not answer, or is not ready: start it, or leave it out with --exclude %[1]s", r.name(id))
		all[id] = absence{host: id, Hold: Hold{Why: why}}
	}
	for _, id := range r.owner.options().Exclude {
		delete(all, id)
	}
	for _, l := range r.leases {
		if r.inWaves() && l.SameOwner(r.owner) {
			continue
		}
		out := absence{host: l.Host, leased: true, Hold: r.heldBy(l)}
		if _, isOutAnyway := all[l.Host]; r.estate.IsSeparate(l.Run) && !isOutAnyway {
			out.only = l.Run
		}
		all[l.Host] = out
	}
	return all
}

// accepts reports whether a host has failed in a bake, and the owner accepts unhealthy hosts, as an undo or an urgent fix does.
// One update can fail the bakes of two schedules, and each would otherwise hold up the undo of the other.
func (r Rule) accepts(row model.Progress) bool {
	inBake := row.Host != nil && row.Host.Blame != nil && row.Host.Blame.InBake
	return r.estate.Level11 && inBake && slices.Contains(r.owner.options().Ignore, model.IgnoreUnhealthy)
}

func (r Rule) count(g Group, absent map[string]absence) *tally {
	t := &tally{Group: g}
	if r.inWaves() {
		t.Budget = 1
	}
	for _, id := range g.Hosts {
		if a, out := absent[id]; out && a.countsIn(g) {
			t.out = append(t.out, a)
		} else if sick := r.unhealthy(id, g); len(sick) > 0 && !slices.Contains(r.owner.options().Exclude, id) {
			t.out = append(t.out, absence{host: id, Hold: Hold{Why: sick[0] + " is not healthy on " + r.name(id)}})
		}
	}
	return t
}

// unhealthy returns the unhealthy services of a host that count in a group.
func (r Rule) unhealthy(id string, g Group) []string {
	healthy := func(service string) bool { return !slices.Contains(r.seen.Unhealthy[id], service) }
	return lists.Without(g.Services[id], healthy)
}

// costsNothing reports whether a group has already lost a host's instances. In a group of several clusters one instance is
// enough, because each cluster also has a group of its own.
func (r Rule) costsNothing(id string, g Group) bool {
	sick := len(r.unhealthy(id, g))
	return sick > 0 && (g.Service == "" || sick == len(g.Services[id]))
}

func (r Rule) name(id string) string { return r.estate.Members[id].Name }

func (r Rule) heldBy(l Lease) Hold {
	return Hold{Why: r.estate.Describe(l), Passing: l.Maintenance == nil, Queued: l.Maintenance == nil}
}

// Hold returns why a host may not get a lease. stopsMember is set if its theseusd is known to stop.
func (r Rule) Hold(host string, stopsMember bool) Hold {
	wanted := r.owner
	wanted.Host = host
	for _, l := range r.leases {
		if !l.SameOwner(r.owner) && r.estate.excludes(l, wanted) {
			return r.heldBy(l)
		}
	}
	for _, up := range r.estate.Runs {
		if r.yieldsTo(up) && Reserves(up, host) {
			return Hold{Why: Title(up) + " is not completed: see `theseus run why " + target.Short(up.ID) + "`", Passing: true}
		}
	}
	return cmp.Or(r.attemptHold(host), r.GroupHold(host, stopsMember), r.claimHold(wanted))
}

// excludes reports whether a lease keeps another from being granted, whatever their groups can spare.
func (e Estate) excludes(held, wanted Lease) bool {
	bothSeparate := e.IsSeparate(held.Run) && e.IsSeparate(wanted.Run)
	switch {
	case held.Host == wanted.Host, held.ofTheseus():
		return true
	case wanted.Beside():
		return bothSeparate && e.Linked(held.Run, wanted.Run)
	}
	return !e.Independent(held, wanted.Run) || held.Run.Outage.Active()
}

// attemptHold keeps a run that may reboot a host away from a migration there.
func (r Rule) attemptHold(host string) Hold {
	if !r.estate.Level13 || !kind.Of(r.owner.Run).TakesHost || !r.owner.mayStopMember() {
		return Hold{}
	}
	for _, a := range r.estate.Attempts {
		if a.Member == host {
			return Hold{Why: fmt.Sprintf("%s runs the migration %s of %s", r.name(host), a.Name, a.Service), Passing: true}
		}
	}
	return Hold{}
}

// claimHold refuses a lease that would keep an earlier waiter waiting. Runs other than separate upgrades have no order among
// themselves, because their starts are refused while they would compete.
func (r Rule) claimHold(wanted Lease) Hold {
	e := r.estate
	for _, c := range e.Claims {
		if !e.IsSeparate(c.Run) && !e.IsSeparate(wanted.Run) {
			continue
		}
		sharesGroup := e.IsSeparate(c.Run) && e.Interrupts(wanted, c.Run) || e.IsSeparate(wanted.Run) && e.Interrupts(c, wanted.Run)
		if e.excludes(wanted, c) || sharesGroup {
			return Hold{Why: Title(c.Run) + " is ahead of it in the line", Passing: true, Queued: true}
		}
	}
	return Hold{}
}

// yieldsTo reports whether the owner respects the reservations of a run. A maintenance may be the repair of a run, and
// work on theseusd stops no service.
func (r Rule) yieldsTo(up *model.Upgrade) bool {
	if r.estate.IsSeparate(up) || r.estate.IsSeparate(r.owner.Run) {
		return r.separateYieldsTo(up)
	}
	if r.owner.Maintenance != nil {
		return Soaks(up)
	}
	// A blackout may hold a run before its first turn for weeks.
	if r.estate.Level11 && up.Phase == model.PhaseRolling && r.estate.BeforeFirstTurn(up) {
		return false
	}
	return !r.owner.ofTheseus() && up.ID != r.owner.Run.ID
}

// GroupHold is the part of Hold that a host checks again under its lease: the budgets of its groups.
func (r Rule) GroupHold(host string, stopsMember bool) Hold {
	for _, t := range r.groups[host] {
		if r.estate.IsSeparate(r.owner.Run) && !t.hasServiceOf(r.owner.Run, host) {
			continue
		}
		others := 0
		for _, a := range t.out {
			if a.host == host || !a.leased && r.costsNothing(host, t.Group) {
				continue
			}
			others++
			if others == t.Budget {
				return a.in(t.Group)
			}
		}
	}
	return r.votersHold(host, stopsMember)
}

func (h Hold) in(g Group) Hold {
	h.Why = g.Name + " cannot spare it while " + h.Why
	return h
}

// votersHold lets one voter restart at a time, and only while the rest has a quorum. A voter whose turn has failed
// still votes, so it counts only if it is silent.
func (r Rule) votersHold(host string, stopsMember bool) Hold {
	voters := r.seen.Voters
	if !slices.Contains(voters, host) || !r.owner.mayStopMember() {
		return Hold{}
	}
	for _, l := range r.leases {
		// A maintenance may last for days. It is older than this lease, so a host that needs a reboot after all sees it.
		counts := l.mayStopMember() && (stopsMember || l.Maintenance == nil)
		waitsForUs := r.owner.Maintenance != nil && l.Run != nil && r.Leased(host)
		if l.Host != host && slices.Contains(voters, l.Host) && counts && !waitsForUs {
			return r.heldBy(l).in(Voters(voters))
		}
	}
	var silent []string
	for _, id := range r.seen.Silent {
		if id != host && slices.Contains(voters, id) {
			silent = append(silent, r.name(id))
		}
	}
	enough := len(silent) == 0 || len(voters)-1-len(silent) > len(voters)/2
	if enough || !stopsMember || slices.Contains(r.owner.options().Ignore, model.IgnoreQuorum) {
		return Hold{}
	}
	return Hold{Why: "theseusd is down or not ready on " + strings.Join(silent, ", ")}.in(Voters(voters))
}

// Leased reports whether a host has a lease.
func (r Rule) Leased(host string) bool {
	return slices.ContainsFunc(r.leases, func(l Lease) bool { return l.Host == host })
}

// Neighbours returns the given hosts, and all that share a group other than the voters with one of them.
func (r Rule) Neighbours(hosts ...string) map[string]bool {
	all := map[string]bool{}
	added := map[*tally]bool{}
	for _, host := range hosts {
		all[host] = true
		for _, t := range r.groups[host] {
			if added[t] {
				continue
			}
			added[t] = true
			for _, id := range t.Hosts {
				all[id] = true
			}
		}
	}
	return all
}
