package control

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// checkPeers returns findings for the clusters of which a run could stop more instances than their groups show.
func checkPeers(p ledger.Picture, up *model.Upgrade, o model.Options, rows []model.Progress) (found []model.Finding) {
	inRun := map[string]bool{}
	for _, row := range rows {
		inRun[row.ID] = true
	}
	wholeHosts := kind.Of(up).TakesHost
	for _, g := range lease.Clusters(p.Members) {
		if !wholeHosts && !slices.ContainsFunc(up.Archive.Services, func(b model.ServiceBuild) bool { return g.Has(b.Name) }) {
			continue
		}
		strays := g.Strays(p.Members)
		if len(strays) > 0 && slices.ContainsFunc(slices.Concat(g.Hosts, strays), func(id string) bool { return inRun[id] }) {
			found = append(found, strayFinding(p, o, g, strays))
		}
		for _, id := range g.Hosts {
			if wholeHosts && inRun[id] {
				found = append(found, crowdedHost(g, p.Members[id])...)
			}
		}
	}
	for i, f := range found {
		found[i].Ignored = f.Severity == model.Soft && slices.Contains(o.Ignore, f.Name)
	}
	return found
}

// strayFinding refuses only a run whose hosts go beside others. In any other run, each turn waits for all hosts.
func strayFinding(p ledger.Picture, o model.Options, g lease.Group, strays []string) model.Finding {
	f := model.Finding{Name: model.IgnoreCluster, Severity: model.Advice,
		What:   fmt.Sprintf("%s lists peers on %s, where Theseus knows none of its instances", g.Name, rollout.Names(strays, p.Members)),
		Remedy: "run `theseus service register` there, correct CLUSTER= in the env files, or remove former peers from the service"}
	if o.Beside() {
		f.Severity = model.Soft
	}
	return f
}

// crowdedHost returns a finding if a host has several instances of a cluster, and the other hosts have no majority of them.
// safe-to-stop does not show that, since it is asked about one instance.
func crowdedHost(g lease.Group, m model.Member) []model.Finding {
	for _, own := range g.Among(m.ID, m.Services) {
		var here []string
		elsewhere := 0
		for _, in := range g.Certain {
			switch {
			case !lease.SameCluster(own, in.Instance):
			case in.Host == m.ID:
				here = append(here, in.Service)
			default:
				elsewhere++
			}
		}
		if len(here) > 1 && elsewhere > 0 && elsewhere <= len(here) {
			return []model.Finding{{Name: model.IgnoreCluster, Severity: model.Soft, Member: m.Name,
				What: fmt.Sprintf("its turn may stop %d of the %d instances of %s: %s",
					len(here), len(here)+elsewhere, g.Name, strings.Join(here, ", ")),
				Remedy: "move one to another host"}}
		}
	}
	return nil
}
