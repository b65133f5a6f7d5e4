package rollout

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
)

// candidate is a host that is due for its turn, with the reason why it may not begin.
type candidate struct {
	row *model.Progress
	lease.Hold
}

// reported returns the observations with the instances of the members' last reports. They choose the next host, which
// then probes its neighbours itself.
func (v Situation) reported() Observed {
	s := v.Observed
	s.Instances = make(map[string][]model.Instance, len(s.Members))
	for id, m := range s.Members {
		s.Instances[id] = m.Services
	}
	return s
}

// candidates returns the hosts that are due, in the order in which they get their turns.
func (v Situation) candidates() (all []candidate) {
	s := v.reported()
	s.Leading = false // the leader of Theseus goes last among the voters only
	rule := s.Estate.Rule(lease.Lease{Run: v.U}, s.Seen())
	sick := v.sickFirstHost()
	for i, row := range v.U.Members {
		if !spec.DueForTurn(v.U, row) {
			continue
		}
		c := candidate{&v.U.Members[i], rule.Hold(row.ID, v.kind().Reboots(v.U.Archive, row))}
		why := cmp.Or(sick, strings.Join(OwnObjections(s, v.U.Options, row.ID), "; "))
		if why != "" && !rule.Leased(row.ID) && !c.Passing {
			c.Why = why
		}
		if awaited := awaitedFirstHost(v.U, v.Estate, row.ID); awaited != "" && c.Why == "" {
			c.Hold = lease.Hold{Why: awaited, Passing: true}
		}
		if v.Held[row.ID] != "" {
			c.Hold = lease.Hold{Why: v.closedTo(row.ID), Passing: true}
		}
		all = append(all, c)
	}
	k, survey := v.kind(), s.survey()
	order := func(a, b candidate) int { return k.Order(v.U, survey, *a.row, *b.row) }
	slices.SortStableFunc(all, func(a, b candidate) int {
		return cmp.Or(order(a, b), cmp.Compare(v.urgency(a.row.ID), v.urgency(b.row.ID)))
	})
	v.keepOrderInClusters(all, order)
	slices.SortStableFunc(all, func(a, b candidate) int { // a host that has given its turn back lets the others try
		return cmp.Compare(a.row.Attempt-a.row.Before, b.row.Attempt-b.row.Before)
	})
	return all
}

// urgency puts the voters first, because they go one at a time, and their leader last among them.
func (v Situation) urgency(id string) int {
	switch {
	case !slices.Contains(v.Voters, id):
		return 2
	case id == v.Me && v.Leading:
		return 1
	}
	return 0
}

// keepOrderInClusters holds a host back while one of the same cluster must go before it, such as a follower before its
// leader. all is sorted by order.
func (v Situation) keepOrderInClusters(all []candidate, order func(a, b candidate) int) {
	place := map[string]int{}
	for i, c := range all {
		if !slices.ContainsFunc(v.Members[c.row.ID].Services, func(in model.Instance) bool { return !in.Healthy }) {
			place[c.row.ID] = i
		}
	}
	for _, g := range lease.Clusters(v.Members) {
		var places []int
		for _, id := range g.Hosts {
			if i, due := place[id]; due {
				places = append(places, i)
			}
		}
		slices.Sort(places)
		for _, i := range places {
			if first := all[places[0]]; all[i].Why == "" && order(first, all[i]) < 0 {
				all[i].Hold = lease.Hold{Why: "it goes after " + v.name(first.row.ID), Passing: true}
			}
		}
	}
}

// Rounds numbers the sets of hosts that would be out together if all turns took equally long. The
// result is keyed by member ID, and lacks the hosts that need no turn or are held up by a fault.
func Rounds(u model.Upgrade, s Observed) map[string]int {
	u.Phase = model.PhaseRolling
	u.Options.HoldAfter = 0
	u.Members = slices.Clone(u.Members)
	s.Members = maps.Clone(s.Members)
	s.Estate = lease.Estate{Members: s.Members, Labels: s.Estate.Labels, Runs: []*model.Upgrade{&u}}
	s.Open = true
	rounds := map[string]int{}
	for round := 1; ; {
		v := Look(&u, s)
		next, granted := grantLease(v).Body.(fsm.TurnLease)
		switch {
		case v.idleHost() != nil:
			u.Member(v.idleHost().ID).Step = model.StepSkipped
		case granted:
			rounds[next.Member] = round
			u.MoreTurns = u.Turns()
			u.Turn = &model.Turn{Member: next.Member, Claimed: true}
		case u.Turn != nil:
			for _, turn := range u.Turns() {
				u.Member(turn.Member).Step = model.StepDone
				u.Member(turn.Member).Attempt++
				s.Members[turn.Member] = asHealthy(s.Members[turn.Member])
			}
			u.Turn, u.MoreTurns = nil, nil
			round++
		case spec.Baking(&u):
			u.Bake = &model.Bake{Over: true}
		default:
			return rounds
		}
	}
}

// asHealthy returns a member as it is after a turn that has passed.
func asHealthy(m model.Member) model.Member {
	m.Services = slices.Clone(m.Services)
	for i := range m.Services {
		m.Services[i].Healthy = true
	}
	return m
}
