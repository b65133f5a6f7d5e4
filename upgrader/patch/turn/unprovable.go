package turn

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// unprovable returns advice for a plan about the updates that its bake cannot prove.
func (a *Agent) unprovable(up *model.Upgrade) []model.Finding {
	if !patch.Updates(up) || len(up.Options.First) == 0 {
		return nil
	}
	advice := model.Finding{Name: model.IgnoreUnproven, Severity: model.Advice}
	updates, err := ReadProofFacts(a.Records, time.Now(), func(f ProofFacts) ([]model.JudgedUpdate, error) {
		return unprovenAfterTurns(f, up)
	})
	switch {
	case err != nil:
		advice.What = "it is unknown which updates the first hosts can prove: " + ledger.Brief(err)
	case len(updates) == 0:
		return nil
	default:
		advice.What = "as the first hosts are now, the others will not get " + patch.NotAdmitted(updates)
		advice.Remedy = "let the first hosts run these versions, or add --ignore unproven if they differ on purpose"
	}
	return []model.Finding{advice}
}

// unprovenAfterTurns applies the rule to the first hosts as their planned turns would leave them.
func unprovenAfterTurns(f ProofFacts, up *model.Upgrade) (all []model.JudgedUpdate, err error) {
	rule, err := f.Rule(f.TermsOfRun(up))
	if err != nil {
		return nil, err
	}
	var first []patch.FirstHost
	for _, h := range rule.First {
		m, _ := f.Named(h.Name)
		switch row := up.Member(m.ID); {
		case row == nil || spec.LeftBehind(*row):
			first = append(first, h)
		case len(h.Packages) > 0: // otherwise the run will make its first record
			h.Observe(sightAfter(h.Proof, *row.Host))
			first = append(first, patch.NewFirstHost(h.Name, h.Proof, h.Illness))
		}
	}
	rule.First = first
	for _, row := range up.Members {
		if !FollowsProofs(up, row.ID) {
			continue
		}
		verdicts, err := judge(f, rule, up, row.ID, patch.GroupUpdates(row.Host.Packages, row.Host.Sources))
		if err != nil {
			return nil, err
		}
		for _, one := range verdicts {
			known := slices.ContainsFunc(all, func(u model.JudgedUpdate) bool { return u.Source == one.Source })
			if (one.State == model.UpdateUnproven || one.State == model.UpdateIll) && !known {
				all = append(all, one.Shown(one.Update))
			}
		}
	}
	return all, nil
}

func sightAfter(h patch.Proof, w model.HostWork) patch.Sight {
	s := patch.Sight{Installed: map[string]string{}, Sources: map[string]string{}}
	for name, p := range h.Packages {
		s.Installed[name] = p.Version
		s.Sources[name] = p.Source
	}
	for _, u := range patch.GroupUpdates(w.Packages, w.Sources) {
		for _, one := range u.Binaries {
			name := system.BareName(one.Name)
			s.Installed[name] = one.To
			s.Sources[name] = u.Source
		}
	}
	for name := range s.Installed {
		if w.NeedsReboot != "" && (system.KernelPackage.MatchString(name) || system.MicrocodePackage.MatchString(name)) {
			s.OldCode = append(s.OldCode, name)
		}
	}
	return s
}
