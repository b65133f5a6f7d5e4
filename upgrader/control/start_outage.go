package control

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// FindingNoOutage names the refusal by the option of that name.
const FindingNoOutage = "no-outage"

// refuseOutage returns a finding if the options forbid an outage, and the upgrade would stop a service. announced is set if the
// checks of its migrations ask for one.
func refuseOutage(p ledger.Picture, up *model.Upgrade, o model.Options, announced bool) []model.Finding {
	if up == nil || o.More[model.OptionNoOutage] == "" {
		return nil
	}
	const remedy = "start it without --no-outage when the service may stop"
	if announced {
		what := up.Archive.Title() + " has an offline migration, which stops every instance"
		return []model.Finding{preflight.Hard(FindingNoOutage, what, remedy)}
	}
	clusters := lease.Clusters(p.Members)
	for _, row := range RowsFor(p, up, o) {
		hasPeer := func(g lease.Group) bool { return len(g.Hosts) > 1 && slices.Contains(g.Services[row.ID], row.Service) }
		stops := row.Step == model.StepWaiting && row.Image != up.Archive.Build(row.Service).Image
		if stops && !slices.ContainsFunc(clusters, hasPeer) {
			what := row.Service + " has its only instance on " + p.Members[row.ID].Name + ", and stops in the turn of that host"
			return []model.Finding{preflight.Hard(FindingNoOutage, what, remedy)}
		}
	}
	return nil
}
