package agent

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// HeldUp returns findings for the hosts of a new run that its groups cannot spare now. They are advice while another host
// can go. The faults of the run's own hosts have findings of their own, and do not count here.
func HeldUp(p ledger.Picture, up *model.Upgrade, seen lease.Seen) (found []model.Finding) {
	if !up.Options.Beside() {
		return nil
	}
	p.Runs = append(p.Beside(up), up) // the record of a run that is repeated still has the failures of its last try
	inRun := func(id string) bool { return up.Member(id) != nil }
	seen.Silent = slices.DeleteFunc(seen.Silent, inRun)
	withOwnFaults := p.Estate().Rule(lease.Lease{Run: up}, seen)
	seen.Unhealthy = maps.Clone(seen.Unhealthy)
	maps.DeleteFunc(seen.Unhealthy, func(id string, _ []string) bool { return inRun(id) })
	rule := p.Estate().Rule(lease.Lease{Run: up}, seen)
	severity := model.Soft
	held := map[string][]string{} // by reason
	for _, row := range up.Members {
		reboots := kind.Of(up).Reboots(up.Archive, row)
		hold := withOwnFaults.Hold(row.ID, reboots) // any group can spare an instance that is down
		if hold.Why != "" {
			hold = rule.Hold(row.ID, reboots)
		}
		if hold.Why == "" || hold.Passing {
			severity = model.Advice
		}
		if hold.Why != "" {
			held[hold.Why] = local.AppendMissing(held[hold.Why], row.ID)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(held)) {
		found = append(found, model.Finding{Name: preflight.HeldUp, Severity: severity,
			What: rollout.Names(held[why], p.Members) + " would wait: " + why, Remedy: "start the run when that is over"})
	}
	return found
}

// Refusals returns the texts of the findings that a run with these options does not accept.
func Refusals(found []model.Finding, o model.Options) []string {
	return preflight.Refusals(MarkIgnored(found, o))
}

// MarkIgnored returns a copy of found, in which the soft findings that o accepts are marked.
func MarkIgnored(found []model.Finding, o model.Options) []model.Finding {
	found = slices.Clone(found)
	for i, f := range found {
		found[i].Ignored = f.Severity == model.Soft && slices.Contains(o.Ignore, f.Name)
	}
	return found
}
