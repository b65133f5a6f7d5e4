package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/model/spec"
)

// Seen returns the part of a survey of hosts that the rule for leases needs.
func (s Observed) Seen() lease.Seen {
	seen := lease.Seen{Voters: s.Voters, Unhealthy: map[string][]string{}}
	for id := range s.Members {
		if !s.Answered[id] {
			seen.Silent = append(seen.Silent, id)
		}
		for _, in := range s.Instances[id] {
			if !in.Healthy {
				seen.Unhealthy[id] = append(seen.Unhealthy[id], in.Service)
			}
		}
	}
	slices.Sort(seen.Silent)
	return seen
}

// Yields returns the other work that a run waits for, or "". That wait has no deadline, because the other work has one
// or is an operator's. Only a run whose hosts go beside others gives up on a maintenance before a turn. s needs no survey.
func Yields(u *model.Upgrade, s Observed) (why string) {
	e := s.Estate
	isOther := func(run *model.Upgrade) bool { return run.ID != u.ID }
	alone := !slices.ContainsFunc(e.Runs, isOther) && len(e.Leases()) == 0 && len(e.Attempts) == 0
	if u.Turn != nil || u.Outage.Active() || alone {
		return ""
	}
	if u.Phase == model.PhaseChecking || u.Phase == model.PhaseVerifying {
		return disturbsChecks(u, e)
	}
	want := Wanted(u, s)
	for _, id := range want.Hosts {
		if awaited := awaitedFirstHost(u, e, id); awaited != "" {
			return awaited
		}
	}
	for _, hold := range want.Holds(u, s) {
		switch {
		case hold.Why == "" && !want.All && !kind.Dispatched(u):
			return ""
		case hold.Passing, hold.Why != "" && (want.All || !u.Options.Beside()):
			why = hold.Why
		}
	}
	return why
}

// disturbsChecks returns the other work on a host that a run has yet to check or to verify, or "".
func disturbsChecks(u *model.Upgrade, e lease.Estate) string {
	awaited := Awaited(u)
	for _, l := range e.Leases() {
		// After the checks, the leader asks the hosts about the data, and one makes the backup.
		concerned := awaited[l.Host] || e.IsSeparate(u) && u.Phase == model.PhaseChecking && u.Member(l.Host) != nil
		if concerned && !e.Independent(l, u) && (l.Run != nil || u.Phase == model.PhaseVerifying) {
			return e.Describe(l)
		}
	}
	return ""
}

// Want holds the IDs of the hosts of which a run needs one for its next turn, or all for its outage.
type Want struct {
	Hosts []string
	All   bool
}

// Wanted returns the hosts that a run may take next, by the members' reports. It does not ask whether the run is paused.
func Wanted(u *model.Upgrade, s Observed) (want Want) {
	v := Look(u, s.asReported(u))
	switch {
	case u.Runs == 0, u.Phase == model.PhaseChecking:
		return want
	case outage.Planned(u) && u.Phase == model.PhaseRolling, v.mustGoBack():
		want.All = true
		for _, in := range outage.Stopping(u.Outage) {
			want.Hosts = append(want.Hosts, in.Member)
		}
	case kind.Dispatched(u), v.kind().RestartsMember:
		for _, row := range v.U.Members {
			if v.YetToGo(row) && (!kind.Dispatched(u) || spec.DueForTurn(u, row)) {
				want.Hosts = append(want.Hosts, row.ID)
			}
		}
	default:
		for _, row := range v.nextInOrder() {
			want.Hosts = append(want.Hosts, row.ID)
		}
	}
	return want
}

// Holds returns the verdict of the rule for leases on each of the hosts.
func (w Want) Holds(u *model.Upgrade, s Observed) (all []lease.Hold) {
	if len(w.Hosts) == 0 { // as in a bake; the rule is costly in a large estate
		return nil
	}
	rule := s.Estate.Rule(lease.Lease{Run: u}, lease.Seen{Voters: s.Voters})
	for _, id := range w.Hosts {
		row := u.Member(id)
		all = append(all, rule.Hold(id, row != nil && kind.Of(u).Reboots(u.Archive, *row)))
	}
	return all
}

// asReported returns s with the members' reports in place of a survey for a run.
func (s Observed) asReported(u *model.Upgrade) Observed {
	s.Members = s.Estate.Members
	s.Answered, s.Leaders = map[string]bool{}, nil
	s.Instances = make(map[string][]model.Instance, len(s.Members))
	for id, m := range s.Members {
		s.Instances[id] = m.Services
		in := m.Instance(u.Pass)
		s.Answered[id] = in == nil || in.Healthy
		if in != nil && in.Leader {
			s.Leaders = append(s.Leaders, id)
		}
	}
	return s
}

// Active reports whether a run has taken a host out, or is about to. A run that is paused, bakes or waits for its
// window is not active.
func Active(u *model.Upgrade, now time.Time) bool {
	if u.Turn != nil || u.Rollback != "" || u.Outage.Active() {
		return true
	}
	if u.Status() != "working" || u.Paused != nil || spec.Baking(u) {
		return false
	}
	if u.Phase != model.PhaseChecking && u.Phase != model.PhaseRolling || u.Options.Window == "" {
		return true
	}
	w, err := timetext.ParseWindow(u.Options.Window)
	return err == nil && w.Open(now)
}

// BesideObjections is like OthersObjections for the holder of a lease that only its own groups can hold up. s is a survey
// of its neighbours.
func BesideObjections(s Observed, o model.Options, held lease.Lease, stopsMember bool) (why []string) {
	if hold := s.Estate.Rule(held, s.Seen()).GroupHold(held.Host, stopsMember); hold.Why != "" {
		why = append(why, hold.Why)
	}
	for _, id := range o.Exclude {
		for _, in := range s.Instances[id] {
			if !in.Healthy && !mayBeDown(s.counterpart(held.Host, id, in.Service), o, true) {
				why = append(why, describeInstance(s.Members[id], in))
			}
		}
	}
	return append(why, RivalLeaders(s, held.Host)...)
}

// counterpart returns the surveyed instance of a host that may back up another host's service, or nil.
func (s Observed) counterpart(host, other, service string) *model.Instance {
	own := model.Member{Services: s.Instances[host]}
	if in := lease.Counterpart(s.Members[host], lease.Recorded(s.Members, other, service).Instance); in != nil {
		return own.Instance(in.Service)
	}
	if apart(s.Members, service, host, other) {
		return nil
	}
	return own.Instance(service)
}

// RivalLeaders describes the clusters of a host that have more than one leader, according to a survey of hosts.
func RivalLeaders(s Observed, id string) (why []string) {
	var leaders []lease.Placed
	for host, instances := range s.Instances {
		for _, in := range instances {
			if in.Leader {
				leaders = append(leaders, lease.Recorded(s.Members, host, in.Service))
			}
		}
	}
	for _, own := range s.Instances[id] {
		if text := describeRivals(s.Members, lease.Recorded(s.Members, id, own.Service), leaders); text != "" {
			why = append(why, text)
		}
	}
	return why
}

// RivalsRemedy is the advice for a cluster with more than one leader.
const RivalsRemedy = "repair the service, or the manifest's leader command; if these are separate clusters, give each a CLUSTER= in its env file"

// rivals is describeRivals for the hosts that lead one service, or its cluster under another name.
func rivals(members map[string]model.Member, service, id string, hosts []string) string {
	own := lease.Recorded(members, id, service)
	var leaders []lease.Placed
	for _, host := range hosts {
		leaders = append(leaders, lease.Recorded(members, host, service))
	}
	return describeRivals(members, own, leaders)
}

// describeRivals describes the leaders of an instance's cluster, if there are several.
func describeRivals(members map[string]model.Member, own lease.Placed, leaders []lease.Placed) string {
	var names []string
	for _, host := range lease.Rivals(own.Instance, leaders) {
		names = append(names, cmp.Or(members[host].Name, host))
	}
	if len(names) == 0 {
		return ""
	}
	natural.Sort(names)
	return fmt.Sprintf("%s has more than one leader (%s): %s", cmp.Or(own.Program, own.Service), strings.Join(names, ", "), RivalsRemedy)
}

// apart reports whether two members are known to run a service in different clusters.
func apart(members map[string]model.Member, service, a, b string) bool {
	one, other := members[a].Instance(service), members[b].Instance(service)
	return one != nil && other != nil && !lease.SameCluster(*one, *other)
}
