package hostrun

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/internal/kind/spec"
	"github.com/theseusd/theseus/model"
)

// Order lets an undo begin where clients are cut off. Among hosts with unhealthy services it reverses the usual order, which
// keeps the most important instance for last.
func (k answers) Order(up *model.Upgrade, s spec.Survey, a, b model.Progress) int {
	usual := k.Basic.Order(up, s, a, b)
	if !up.Archive.Hosts.Undo {
		return usual
	}
	ofA, ofB := s.Instances[a.ID], s.Instances[b.ID]
	return cmp.Or(s.ByRole(a.ID, b.ID), cmp.Compare(cutOffLeaders(ofB), cutOffLeaders(ofA)),
		spec.ByRank(unhealthyRanks(b, ofB), unhealthyRanks(a, ofA)), usual)
}

// cutOffLeaders counts the leaders among a host's instances that are unhealthy, or behind an unhealthy proxy.
func cutOffLeaders(instances []model.Instance) (n int) {
	for _, leader := range instances {
		cutsOff := func(in model.Instance) bool {
			onPath := in.Service == leader.Service || slices.Contains(in.Fronts, leader.Service)
			return onPath && !in.Healthy
		}
		if leader.Leader && slices.ContainsFunc(instances, cutsOff) {
			n++
		}
	}
	return n
}

// unhealthyRanks returns a row with only the ranks of a host's unhealthy instances. The holder of a floating address has the highest.
func unhealthyRanks(row model.Progress, instances []model.Instance) model.Progress {
	ranks := map[string]int{}
	for _, in := range instances {
		if !in.Healthy {
			ranks[in.Service] = row.Ranks[in.Service]
		}
	}
	return model.Progress{Ranks: ranks}
}
