package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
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
// or is an operator's. Only a run whose hosts go beside others gives up on a maintenance before a turn.
func Yields(u *model.Upgrade, e lease.Estate, voters []string) (why string) {
	isOther := func(run *model.Upgrade) bool { return run.ID != u.ID }
	alone := !slices.ContainsFunc(e.Runs, isOther) && len(e.Leases()) == 0
	if u.Turn != nil || u.Outage.Active() || alone {
		return ""
	}
	if u.Phase == model.PhaseChecking || u.Phase == model.PhaseVerifying {
		awaited := Awaited(u)
		for _, l := range e.Leases() {
			if awaited[l.Host] && (l.Run != nil || u.Phase == model.PhaseVerifying) {
				return e.Describe(l)
			}
		}
		return ""
	}
	v := Look(u, Observed{Members: e.Members})
	rule := sync.OnceValue(func() lease.Rule { return e.Rule(lease.Lease{Run: u}, lease.Seen{Voters: voters}) }) // a bake needs none
	dispatched := kind.Dispatched(u)
	takesAny := !dispatched && u.Options.Beside() && !v.inWaves() // it passes over a host that is held up
	needsAll := !dispatched && !takesAny
	for _, row := range v.U.Members {
		due := !dispatched || spec.DueForTurn(u, row)
		if u.Runs == 0 || !v.YetToGo(row) || !due {
			continue
		}
		if awaited := awaitedFirstHost(u, e, row.ID); awaited != "" {
			return awaited
		}
		switch hold := rule().Hold(row.ID, kind.Of(u).Reboots(u.Archive, row)); {
		case hold.Why == "" && takesAny:
			return ""
		case hold.Passing, hold.Why != "" && needsAll:
			why = hold.Why
		}
	}
	return why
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
