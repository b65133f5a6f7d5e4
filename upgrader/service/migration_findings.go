package service

import (
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// migrationFindings returns the findings about the data of a run's services. up has the rows of the coming start.
func migrationFindings(p ledger.Picture, up *model.Upgrade) (found []model.Finding) {
	if !kind.StoresPackage(up.Archive) {
		return nil
	}
	for _, o := range service.DroppedMigrations(up, p.Members, p.ServiceData.Owed) {
		found = append(found, model.Finding{Name: preflight.Migrations, Severity: model.Soft,
			What:   report.OwedText(o) + ", and this package does not declare it",
			Remedy: "finish it first with `theseus jobs run " + o.Name + "`, or stage a package that has this migration"})
	}
	for _, m := range up.Archive.Migrations {
		found = append(found, placementFindings(p, up, m)...)
	}
	return found
}

// placementFindings describes the clusters in which a migration cannot run.
func placementFindings(p ledger.Picture, up *model.Upgrade, m model.Migration) (found []model.Finding) {
	if ids := service.Unplaced(up, m.Service, p.Members); len(ids) > 0 {
		what := fmt.Sprintf("the cluster of %s is not known on %s, so its data might miss %s",
			m.Service, rollout.Names(ids, p.Members), m.Name)
		found = append(found, preflight.Hard(preflight.Migrations, what,
			"set CLUSTER in the service's env file there, or repair its cluster command"))
	}
	clusters := service.Clusters(up, m.Service, p.Members)
	if len(clusters) == 0 {
		what := fmt.Sprintf("no host has adopted %s, whose files %s needs", m.Service, m.Name)
		return append(found, preflight.Hard(preflight.Migrations, what, "run `theseus service adopt` on its hosts"))
	}
	for _, c := range clusters {
		data := service.DataPlace(m.Service, c.Cluster)
		var outside []string
		for _, id := range c.Behind {
			if !up.Options.Selects(id) {
				outside = append(outside, id)
			}
		}
		switch {
		case !c.InRun:
		case len(c.Hosts) == 0:
			what := fmt.Sprintf("no host of %s takes part, so none can run %s", data, m.Name)
			found = append(found, preflight.Hard(preflight.Migrations, what,
				"include one of its hosts, or leave the whole cluster out with --on"))
		case len(outside) > 0 && m.Phase != model.Expand && m.Phase != model.Offline:
			found = append(found, model.Finding{Name: preflight.Migrations, Severity: model.Advice,
				What: fmt.Sprintf("%s is deferred in %s, because the old version stays on %s",
					m.Name, data, rollout.Names(outside, p.Members)),
				Remedy: "it runs in the upgrade that reaches the last host"})
		}
	}
	return found
}
