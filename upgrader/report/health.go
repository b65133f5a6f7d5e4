package report

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// healthOf sorts the hosts of each service by their reports. causes are those of the run that is shown.
func healthOf(p ledger.Picture, causes []view.Cause) (all []view.Health) {
	members := slices.SortedFunc(maps.Values(p.Members), func(a, b model.Member) int { return natural.Compare(a.Name, b.Name) })
	byService := map[string]view.Health{}
	for _, m := range members {
		out := isOut(p, causes, m)
		for _, in := range m.Services {
			h := byService[in.Service]
			h.Service = in.Service
			switch {
			case out:
				h.Unknown = append(h.Unknown, m.Name)
			case in.Healthy:
				h.Healthy = append(h.Healthy, m.Name)
			default:
				h.Unhealthy = append(h.Unhealthy, m.Name)
			}
			byService[in.Service] = h
		}
	}
	for _, service := range slices.Sorted(maps.Keys(byService)) {
		all = append(all, byService[service])
	}
	return all
}

// isOut reports whether a member's last report may no longer hold.
func isOut(p ledger.Picture, causes []view.Cause, m model.Member) bool {
	if p.Unable[m.ID] != "" || p.Troubles.DownSince(m.ID) != "" || p.MaintenanceOf(m.ID) != nil {
		return true
	}
	for _, c := range causes {
		silent := c.Kind == view.CauseFirstDown || c.Kind == view.CauseLost
		if silent && slices.Contains(c.Hosts, m.Name) {
			return true
		}
	}
	for _, up := range p.Runs {
		row := up.Member(m.ID)
		if row == nil || row.Host == nil {
			continue
		}
		inTurn := up.TurnOf(m.ID) != nil && row.Step != model.StepWaiting
		notBack := row.Step == model.StepFailed && row.Host.Stage != "" && row.Boot == m.Boot // its turn was given up
		if inTurn || notBack {
			return true
		}
	}
	return false
}
