package agent

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/lease"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file has the agent's part in keeping several runs and clusters apart.

// turnRun returns the run of services or hosts in which this member has a turn, or nil.
func (a *Agent) turnRun(p ledger.Picture) *model.Upgrade {
	for _, up := range p.Runs() {
		if a.hasTurn(up) {
			return up
		}
	}
	return nil
}

// clusterOf returns the instances that share this host's cluster of a service, including its own, by member ID.
func (t worker) clusterOf(service string) map[string]model.Instance {
	return peersOf(t.Members, t.Self.ID, service)
}

func peersOf(members map[string]model.Member, host, service string) map[string]model.Instance {
	own := lease.Recorded(members, host, service)
	peers := map[string]model.Instance{}
	for id, m := range members {
		if in := lease.Peer(m, own.Instance); in != nil {
			peers[id] = *in
		}
	}
	return peers
}

// surveyForStop surveys the hosts that matter for a stop on this host. Those are all hosts, or its neighbours if its
// lease allows others beside it. Hosts that are out under a lease of their own are not asked.
func (a *Agent) surveyForStop(ctx context.Context, p ledger.Picture) rollout.Observed {
	estate := p.Estate()
	if own, _ := estate.Of(a.Self.ID); own.Beside() {
		p = p.Only(estate.Rule(own, lease.Seen{}).Neighbours(a.Self.ID))
	}
	for _, l := range estate.Leases() {
		if l.Host != a.Self.ID {
			p = p.Without(l.Host)
		}
	}
	now := a.surveyAll(ctx, p.Members)
	now.Estate = estate
	return now
}

// othersObjections returns why, according to surveyForStop, the other hosts cannot spare this one.
func othersObjections(now rollout.Observed, o model.Options, stopsMember bool) []string {
	if own, _ := now.Estate.Of(now.Me); own.Beside() {
		return rollout.BesideObjections(now, o, own, stopsMember)
	}
	return rollout.OthersObjections(now, o, now.Me)
}

// ping answers rollout.Ping. It asks only the members that can hold up a host which is due, and counts the others as
// answering. A host with a lease is not asked either, since it counts as out in any case.
func (a *Agent) ping(ctx context.Context, p ledger.Picture) drive.Survey {
	var due []string
	for _, row := range p.Upgrade.Members {
		if hostrun.Due(p.Upgrade, row) {
			due = append(due, row.ID)
		}
	}
	rule := p.Estate().Rule(lease.Lease{Run: p.Upgrade}, lease.Seen{})
	asked := rule.Neighbours(due...)
	for _, id := range a.Raft.Voters() {
		asked[id] = true
	}
	maps.DeleteFunc(asked, func(id string, _ bool) bool { return rule.Leased(id) })
	var s drive.Survey
	s.Healthy, s.Reasons = a.askMembers(ctx, p.Only(asked).Members)
	for id := range p.Members {
		if !asked[id] {
			s.Healthy[id] = true
		}
	}
	return s
}

// yieldPolls is how long a host tries to begin its first turn before it lets other hosts try, in units of Config.Poll.
// The time doubles with each attempt.
const yieldPolls = 10

// yieldTurn gives an unclaimed turn of a dispatched run back if it has waited long enough for cause.
func (a *Agent) yieldTurn(ctx context.Context, up *model.Upgrade, cause error) error {
	if key := a.turnKey(up); a.waitingTurn != key {
		a.waitingTurn = key
		a.waitingSince = time.Now()
	}
	row := *up.Member(a.Self.ID)
	patience := yieldPolls * a.Poll << min(row.Attempt-row.Before-1, 5)
	if time.Since(a.waitingSince) < min(patience, up.Options.Deadline/3) {
		return cause
	}
	step := worker{a, &task{Picture: ledger.Picture{Upgrade: up}}}.stepTo(row, ending{to: model.StepWaiting, reason: ledger.Brief(cause)})
	return a.ledger.Propose(ctx, step.Op, step.Body)
}

// heldUp returns findings for the hosts of a new run that its groups cannot spare now. They are advice while another host
// can go. The faults of the run's own hosts have findings of their own, and do not count here.
func heldUp(p ledger.Picture, up *model.Upgrade, seen lease.Seen) (found []model.Finding) {
	if !up.Options.Beside() {
		return nil
	}
	inRun := func(id string) bool { return up.Member(id) != nil }
	seen.Silent = slices.DeleteFunc(seen.Silent, inRun)
	maps.DeleteFunc(seen.Unhealthy, func(id string, _ []string) bool { return inRun(id) })
	rule := p.For(up).Estate().Rule(lease.Lease{Run: up}, seen)
	severity := model.Soft
	held := map[string][]string{} // by reason
	for _, row := range up.Members {
		hold := rule.Hold(row.ID, hostrun.Reboots(up, row))
		if hold.Why == "" || hold.Passing {
			severity = model.Advice
		}
		if hold.Why != "" {
			held[hold.Why] = appendMissing(held[hold.Why], row.ID)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(held)) {
		found = append(found, model.Finding{Name: preflight.HeldUp, Severity: severity,
			What: rollout.Names(held[why], p.Members) + " would wait: " + why, Remedy: "start the run when that is over"})
	}
	return found
}

// silentInMaintenance returns a finding for each host of a new run that is in maintenance and does not answer. All others
// would wait for its checks.
func (a *Agent) silentInMaintenance(ctx context.Context, p ledger.Picture, up *model.Upgrade) (found []model.Finding) {
	asked := map[string]bool{}
	for _, m := range p.Maintenances() {
		asked[m.Member] = up.Member(m.Member) != nil && up.Options.Await == 0
	}
	ready, _ := a.askMembers(ctx, p.Only(asked).Members)
	for _, m := range p.Maintenances() {
		if name := p.Members[m.Member].Name; asked[m.Member] && !ready[m.Member] {
			found = append(found, model.Finding{Name: preflight.Unreachable, Severity: model.Hard, Member: name,
				What: "it is in maintenance, and does not answer", Remedy: "leave it out with --exclude " + name})
		}
	}
	return found
}

// concerned returns the members whose state matters for a new run.
func (a *Agent) concerned(p ledger.Picture, up *model.Upgrade) map[string]model.Member {
	if !up.Options.Beside() {
		return p.Members
	}
	var hosts []string
	for _, row := range up.Members {
		hosts = append(hosts, row.ID)
	}
	ids := p.Estate().Rule(lease.Lease{Run: up}, lease.Seen{}).Neighbours(hosts...)
	if kind.Of(up).TakesHost {
		for _, id := range a.Raft.Voters() {
			ids[id] = true
		}
	}
	return p.Only(ids).Members
}
