package agent

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/natural"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
)

// addUndo completes the plan of `host undo`.
func (p *hostPlan) addUndo(back host.WayBack) {
	if len(p.Packages) > 0 {
		p.Undoes = back.Run
	} else if len(back.Stays) > 0 {
		p.Findings = append(p.Findings, model.Finding{Name: pass.FindingPackages, Severity: model.Soft,
			What:   "nothing would go back: " + strings.Join(hostrun.StayNotes(back.Stays), ", "),
			Remedy: "select the other hosts with --on"})
	}
}

// mixedUndo returns a finding if hosts would take back different patches, as after a run that has reached only some.
func mixedUndo(plans map[string]*hostPlan, members map[string]model.Member) []model.Finding {
	hosts := map[string][]string{} // by the ID of a patch, which begins with its time
	for id, plan := range plans {
		if plan.Undoes != "" {
			hosts[plan.Undoes] = append(hosts[plan.Undoes], members[id].Name)
		}
	}
	if len(hosts) < 2 {
		return nil
	}
	newest := hosts[slices.Max(slices.Collect(maps.Keys(hosts)))]
	natural.Sort(newest)
	return []model.Finding{{Name: pass.FindingPackages, Severity: model.Advice,
		What:   fmt.Sprintf("the hosts would take back %d different patches", len(hosts)),
		Remedy: "for only the newest, add --on " + strings.Join(newest, ",")}}
}
