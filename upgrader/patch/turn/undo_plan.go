package turn

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// addUndo completes the plan of `host undo`.
func (p *hostPlan) addUndo(back host.WayBack) {
	if len(p.Packages) > 0 {
		p.Undoes = back.Run
	} else if len(back.Stays) > 0 {
		p.Findings = append(p.Findings, model.Finding{Name: patch.FindingPackages, Severity: model.Soft,
			What:   "nothing would go back: " + strings.Join(patch.StayNotes(back.Stays), ", "),
			Remedy: "select the other hosts with --on"})
	} else {
		p.Undone = back.Run
	}
}

// returnsToWithheld returns advice if an undo would reinstall a version that is withheld.
func (a *Agent) returnsToWithheld(f host.Frozen) ([]model.Finding, error) {
	byHand, failed, err := a.withheldFrom(planRequest{})
	versions := slices.DeleteFunc(slices.Concat(byHand, failed), func(v model.PackageVersion) bool { return v.Version == "" })
	names := patch.WithheldNames(f.Packages, versions, f.Sources)
	if len(names) == 0 {
		return nil, err
	}
	return []model.Finding{{Name: patch.FindingPackages, Severity: model.Advice,
		What: "this undo returns to a withheld version of " + natural.List(names, patch.Few), Remedy: "`theseus host withhold` says why"}}, nil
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
		found = append(found, model.Finding{Name: patch.FindingPackages, Severity: model.Advice,
			What:   "nothing is left of the newest patch, so this undo takes back an earlier one",
			Remedy: "if only the newest was bad, no undo is needed"})
	}
	if len(hosts) > 1 {
		found = append(found, model.Finding{Name: patch.FindingPackages, Severity: model.Advice,
			What:   fmt.Sprintf("the hosts would take back %d different patches", len(hosts)),
			Remedy: "for only the newest, add --on " + strings.Join(natural.Sorted(hosts[newest]), ",")})
	}
	return found
}
