package agent

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Successors returns the IDs of the other members. Those that have had their turn come first, so that
// a leadership moves only once.
func (t *Task) Successors() (done, rest []string) {
	for _, id := range slices.Sorted(maps.Keys(t.Members)) {
		hadTurn := func(row model.Progress) bool {
			inPass := row.Service == "" || row.Service == t.Upgrade.Pass
			return row.ID == id && inPass && rollout.Finished(row) != t.Upgrade.TurnOf(t.Self.ID).Back
		}
		switch {
		case id == t.Self.ID:
		case t.HasTurn(t.Upgrade) && slices.ContainsFunc(t.Upgrade.Members, hadTurn):
			done = append(done, id)
		default:
			rest = append(rest, id)
		}
	}
	return done, rest
}

// serviceSuccessors is Successors for a service. It avoids first hosts, where a leader would meet the next untried update.
func (t *Task) serviceSuccessors(ctx context.Context, service string, avoid map[string]bool) (done, rest []string, err error) {
	s, err := t.succession(ctx, service)
	if err != nil {
		return nil, nil, err
	}
	first, err := t.firstHosts()
	if err != nil {
		return nil, nil, err
	}
	peers := t.ClusterOf(service)
	unfit := func(id string) bool {
		return avoid[id] || !maySucceed(t.Members[id], peers[id].Service) || s.objection(id) != ""
	}
	done, rest = t.Successors()
	done = slices.DeleteFunc(done, unfit)
	rest = slices.DeleteFunc(rest, unfit)

	all := slices.Concat(done, rest)
	isFirst := func(id string) bool { return slices.Contains(first, id) }
	if !slices.ContainsFunc(all, func(id string) bool { return !isFirst(id) && peers[id].Healthy }) {
		return done, rest, nil
	}
	done = slices.DeleteFunc(done, isFirst)
	rest = slices.DeleteFunc(rest, isFirst)
	for _, id := range all {
		if isFirst(id) && len(done) > 0 { // otherwise a hand-over would take it for as good as the rest
			rest = append(rest, id)
		}
	}
	return done, rest, nil
}

// firstHosts returns the IDs of the first hosts of the task's run, and of every schedule.
func (t *Task) firstHosts() (ids []string, err error) {
	if t.Upgrade != nil {
		ids = slices.Clone(t.Upgrade.Options.First)
	}
	schedules, err := fsm.Read(t.Records, (*fsm.View).PatchSchedules)
	for _, s := range schedules {
		if s.Options != nil && s.Options.First != "" {
			selected, _ := label.Select(s.Options.First, t.Members, t.Labels) // the schedule's start reports this error
			ids = append(ids, selected...)
		}
	}
	return ids, err
}

// runHandOver runs a service's hand-over command, with the addresses of its other hosts.
func (t *Task) runHandOver(ctx context.Context, service, image string, avoid map[string]bool) error {
	done, rest, err := t.serviceSuccessors(ctx, service, avoid)
	if err != nil {
		return err
	}
	preferred := t.addressesOf(ctx, done)
	to := host.Successors{Addresses: slices.Concat(preferred, t.addressesOf(ctx, rest)), Done: len(preferred), MayStrand: t.mayStrand()}
	r, err := t.System.HandOver(ctx, service, image, to)
	return step.ResultError(r, cmp.Or(err, ctx.Err()))
}

// addressesOf resolves members. It ignores errors: without addresses, a service chooses its own successor.
func (t *Task) addressesOf(ctx context.Context, ids []string) (all []netip.Addr) {
	ctx, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	for _, id := range ids {
		if name, _, err := net.SplitHostPort(t.Members[id].Raft); err == nil {
			addresses, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
			for _, address := range addresses {
				all = append(all, address.Unmap())
			}
		}
	}
	return all
}

// maySucceed reports whether a member's host should take over a service. Clients may reach the service through
// another one, so all services of that host must be healthy.
func maySucceed(m model.Member, service string) bool {
	return m.Instance(service) != nil &&
		!slices.ContainsFunc(m.Services, func(in model.Instance) bool { return in.Service != service && !in.Healthy })
}

// cutOffElsewhere reports whether each other instance of a service is behind an unhealthy proxy. A hand-over would then move the
// leader away from the only proxy that is about to work.
func (t *Task) cutOffElsewhere(service string) bool {
	for id, other := range t.ClusterOf(service) {
		cutsOff := func(in model.Instance) bool {
			deaf := !in.Healthy || t.awaitsUndo(id, in.Service)
			return deaf && slices.Contains(in.Fronts, other.Service)
		}
		if id != t.Self.ID && !slices.ContainsFunc(t.Members[id].Services, cutsOff) {
			return false
		}
	}
	return true
}

// awaitsUndo reports whether a member's instance has lost a client check by the patch that this run is still to take back there.
func (t *Task) awaitsUndo(id, service string) bool {
	if !t.HasTurn(t.Upgrade) {
		return false
	}
	row := t.Upgrade.Member(id)
	return row != nil && row.Host != nil && !rollout.Finished(*row) && slices.Contains(row.Host.Unserved, service)
}
