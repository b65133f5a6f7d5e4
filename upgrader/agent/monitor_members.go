package agent

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// SurveyAll asks every member whether it is healthy, and probes every instance of every service.
func (mon *Monitor) SurveyAll(ctx context.Context, members map[string]model.Member) rollout.Observed {
	s := rollout.Observed{Me: mon.Self.ID, Leading: mon.Cluster.Leading(), Voters: mon.Cluster.Voters(), Members: members,
		Instances: map[string][]model.Instance{}}
	var wg sync.WaitGroup
	var mu sync.Mutex // guards s.Instances
	wg.Go(func() { s.Answered, s.Reasons = mon.AskMembers(ctx, members) })
	for _, service := range serviceNames(members) {
		wg.Go(func() {
			now := mon.Survey(ctx, members, service)
			mu.Lock()
			defer mu.Unlock()
			for id, answer := range now.ByMember {
				s.Instances[id] = append(s.Instances[id], answer.Instance)
			}
			for id, err := range now.Silent {
				s.Instances[id] = append(s.Instances[id],
					model.Instance{Service: service, Reason: "it could not be probed: " + ledger.Brief(peer.Silence(err))})
			}
		})
	}
	wg.Wait()
	for _, instances := range s.Instances {
		slices.SortFunc(instances, func(x, y model.Instance) int { return cmp.Compare(x.Service, y.Service) })
	}
	return s
}

// AskMembers asks members whether they are ready. One that does not answer is missing from the result.
func (mon *Monitor) AskMembers(ctx context.Context, members map[string]model.Member) (ready map[string]bool, reasons map[string]string) {
	ready, reasons = map[string]bool{}, map[string]string{}
	var mu sync.Mutex // guards both
	peer.Everyone(ctx, members, func(ctx context.Context, m model.Member) []string {
		var err error
		if m.ID != mon.Self.ID {
			_, err = peer.Ask(ctx, mon.Cluster, m.ID)
		}
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			ready[m.ID] = true
		} else if peer.IsAnswer(err) {
			ready[m.ID], reasons[m.ID] = false, ledger.Brief(err)
		}
		return nil
	})
	return ready, reasons
}

// serviceNames returns the sorted names of the services that members have reported.
func serviceNames(members map[string]model.Member) (names []string) {
	for _, m := range members {
		for _, in := range m.Services {
			names = append(names, in.Service)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// Concerned returns the members whose state matters for a new run.
func (mon *Monitor) Concerned(p ledger.Picture, up *model.Upgrade) map[string]model.Member {
	if !up.Options.Beside() {
		return p.Members
	}
	var hosts []string
	for _, row := range up.Members {
		hosts = append(hosts, row.ID)
	}
	ids := p.Estate().Rule(lease.Lease{Run: up}, lease.Seen{}).Neighbours(hosts...)
	if kind.Of(up).TakesHost {
		for _, id := range mon.Cluster.Voters() {
			ids[id] = true
		}
	}
	return p.Only(ids).Members
}
