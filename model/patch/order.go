package patch

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/spec"
)

// Order keeps a leader behind a proxy for last, since clients feel each of its moves. An undo begins where clients are cut off,
// so among hosts with unhealthy services it takes the most important instance first.
func (k answers) Order(up *model.Upgrade, s spec.Survey, a, b model.Progress) int {
	usual := k.Basic.Order(up, s, a, b)
	ofA, ofB := asClientsSee(s, a), asClientsSee(s, b)
	illA, illB := slices.ContainsFunc(ofA, isUnhealthy), slices.ContainsFunc(ofB, isUnhealthy)
	switch {
	case !illA && !illB:
		return cmp.Or(cmp.Compare(frontedLeaders(ofA), frontedLeaders(ofB)), usual)
	case illA && illB && up.Archive.Hosts.Undo:
		byRank := spec.ByRank(unhealthyRanks(b, ofB), unhealthyRanks(a, ofA))
		return cmp.Or(cmp.Compare(cutOffLeaders(ofB), cutOffLeaders(ofA)), byRank, usual)
	case up.Archive.Hosts.Undo && illA:
		return -1
	case up.Archive.Hosts.Undo:
		return 1
	}
	return usual
}

// asClientsSee returns a host's instances. Those that have lost a client check count as unhealthy, whatever the cause, and a lost
// own test counts as one more.
func asClientsSee(s spec.Survey, row model.Progress) []model.Instance {
	if row.Host == nil || len(row.Host.Unserved) == 0 {
		return s.Instances[row.ID]
	}
	all := slices.Clone(s.Instances[row.ID])
	for i, in := range all {
		all[i].Healthy = in.Healthy && !slices.Contains(row.Host.Unserved, in.Service)
	}
	if slices.Contains(row.Host.Unserved, manifest.OwnTest) {
		all = append(all, model.Instance{Service: manifest.OwnTest})
	}
	return all
}

func isUnhealthy(in model.Instance) bool { return !in.Healthy }

// frontedLeaders counts the leaders among a host's instances that are behind a proxy.
func frontedLeaders(instances []model.Instance) (n int) {
	for _, leader := range instances {
		fronts := func(in model.Instance) bool { return slices.Contains(in.Fronts, leader.Service) }
		if leader.Leader && slices.ContainsFunc(instances, fronts) {
			n++
		}
	}
	return n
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

// EarlierFirst returns the first hosts of a schedule, which a catch-up leaves out.
func (answers) EarlierFirst(a model.Archive) []string {
	if a.Hosts == nil || a.Hosts.Scheduled == nil {
		return nil
	}
	return a.Hosts.Scheduled.First
}
