package ledger

import (
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
)

// Subject returns p in terms of the upgrade's subject. For theseusd that is p itself. For services,
// Members are the hosts with their instances' versions (see pass.View), and the cluster version is
// the service's. It is idempotent.
func (p Picture) Subject() Picture {
	up := p.Upgrade
	if !up.OfServices() || p.whole != nil {
		return p
	}
	whole, service := p, ""
	if up.Turn != nil || up.Phase == model.PhaseRolling || up.Phase == model.PhaseReverting {
		service = up.Pass
	}
	p.whole, p.Release, p.Past = &whole, nil, nil
	p.Upgrade, p.Members = pass.View(up, p.Members, service)
	p.Cluster.Version, p.Cluster.Floor = p.Upgrade.From, ""
	if up.Completed {
		p.Cluster.Version = p.Upgrade.Archive.Version
	}
	return p
}

// Whole undoes Subject.
func (p Picture) Whole() Picture {
	if p.whole == nil {
		return p
	}
	return *p.whole
}

// Daemon returns p without an upgrade or a staging of services, for code that is about the
// binary of theseusd only.
func (p Picture) Daemon() Picture {
	p = p.Whole()
	if p.Upgrade.OfServices() {
		p.Upgrade = nil
	}
	if p.Staging != nil && p.Staging.Archive.OfServices() {
		p.Staging = nil
	}
	return p
}
