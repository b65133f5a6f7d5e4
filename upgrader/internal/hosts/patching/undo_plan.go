package patching

import (
	"fmt"
	"strings"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// addUndo completes the plan of `host undo`.
func (p *hostPlan) addUndo(back host.WayBack) {
	if len(p.Packages) > 0 {
		p.Undoes = back.Run
	} else if len(back.Stays) > 0 {
		p.Findings = append(p.Findings, model.Finding{Name: hostrun.FindingPackages, Severity: model.Soft,
			What:   "nothing would go back: " + strings.Join(hostrun.StayNotes(back.Stays), ", "),
			Remedy: "select the other hosts with --on"})
	} else {
		p.Undone = back.Run
	}
}

// mixedUndo returns findings if hosts would take back an earlier patch than the newest, which has reached only some.
func mixedUndo(plans map[string]*hostPlan, members map[string]model.Member) (found []model.Finding) {
	hosts := map[string][]string{} // by the ID of a patch, which begins with its time
	var newest, undone string
	for id, plan := range plans {
		newest = max(newest, plan.Undoes)
		undone = max(undone, plan.Undone)
		if plan.Undoes != "" {
			hosts[plan.Undoes] = append(hosts[plan.Undoes], members[id].Name)
		}
	}
	if len(hosts) > 0 && undone > newest {
		found = append(found, model.Finding{Name: hostrun.FindingPackages, Severity: model.Advice,
			What:   "nothing is left of the newest patch, so this undo takes back an earlier one",
			Remedy: "if only the newest was bad, no undo is needed"})
	}
	if len(hosts) > 1 {
		found = append(found, model.Finding{Name: hostrun.FindingPackages, Severity: model.Advice,
			What:   fmt.Sprintf("the hosts would take back %d different patches", len(hosts)),
			Remedy: "for only the newest, add --on " + strings.Join(natural.Sorted(hosts[newest]), ",")})
	}
	return found
}
