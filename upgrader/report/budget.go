package report

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Budget is a group of hosts in its present state. It is for display: package lease decides.
type Budget struct {
	model.Group
	Spare   int               `json:"spare"` // how many more hosts may be out
	Leaders []string          `json:"leaders,omitempty"`
	Out     map[string]string `json:"out,omitempty"` // why hosts count against the budget, by name
}

const silentText = "does not answer"

// leased returns the reason of each lease by member ID.
func leased(p ledger.Picture) map[string]string {
	out := map[string]string{}
	for _, l := range p.Estate().Leases() {
		out[l.Host] = "has a turn"
		if l.Maintenance != nil {
			out[l.Host] = "is in maintenance"
		}
	}
	return out
}

// Budgets returns the clusters of all services, and the hosts without one.
// silent marks the IDs of the members that do not answer.
func Budgets(p ledger.Picture, silent map[string]bool) (all []Budget) {
	out := leased(p)
	for _, up := range p.Runs {
		for _, row := range up.Members {
			if row.Step == model.StepFailed && !up.Completed {
				out[row.ID] = cmp.Or(out[row.ID], "has failed")
			}
		}
	}
	for _, g := range p.Estate().Groups("") {
		b := Budget{Group: g.Shown(p.Members), Out: map[string]string{}}
		for _, id := range g.Hosts {
			name, instances := p.Members[id].Name, g.Among(id, p.Members[id].Services)
			switch {
			case out[id] != "" || silent[id]:
				b.Out[name] = cmp.Or(out[id], silentText)
			case slices.ContainsFunc(instances, func(in model.Instance) bool { return !in.Healthy }):
				b.Out[name] = "is not healthy"
			}
			if !silent[id] && slices.ContainsFunc(instances, func(in model.Instance) bool { return in.Leader && g.Owns(id, in.Service) }) {
				b.Leaders = append(b.Leaders, name)
			}
		}
		b.Spare = max(0, g.Budget-len(b.Out))
		all = append(all, b)
	}
	return all
}

// VotersBudget is like Budgets for the voters of Theseus. They can spare one only if the rest keeps a quorum.
func VotersBudget(p ledger.Picture, silent map[string]bool, leader string) Budget {
	voters, out := votersOf(p), leased(p)
	b := Budget{Group: lease.Voters(voters).Shown(p.Members), Out: map[string]string{}}
	b.Hosts = append([]string{}, b.Hosts...)
	for _, id := range voters {
		if out[id] != "" || silent[id] {
			b.Out[p.Members[id].Name] = cmp.Or(out[id], silentText)
		}
		if id == leader {
			b.Leaders = []string{p.Members[id].Name}
		}
	}
	if len(voters)-len(b.Out)-1 > len(voters)/2 && !slices.ContainsFunc(voters, func(id string) bool { return out[id] != "" }) {
		b.Spare = 1
	}
	return b
}
