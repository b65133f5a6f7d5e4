package metrics

import "github.com/theseusd/theseus/upgrader/report"

// services adds the last probe results of the instances on this member's host. Each host reports only its own
// instances, because the replicated record would still show a dead host as healthy.
func (s scrape) services(member string, f report.Figures) {
	for _, in := range f.Instances {
		labels := []string{"service", in.Service, "member", member, "version", in.Version, "image", in.Image}
		if in.Cluster != "" {
			labels = append(labels, "service_cluster", in.Cluster)
		}
		s.is("service_info", "The version of a service on this host.", labels...)
		s.flag("service_healthy", "Whether the instance on this host is healthy.", in.Healthy, "service", in.Service, "member", member)
		s.flag("service_leader", "Whether the instance on this host leads its service.", in.Leader, "service", in.Service, "member", member)
		s.flag("service_drift", "Whether the instance on this host has drifted from its package, or cannot be managed.", len(in.Issues) > 0, "service", in.Service, "member", member)
	}
}

// passes adds the services of the recorded upgrade.
func (s scrape) passes(f report.Figures) {
	for _, p := range f.Passes {
		s.is("service_upgrade_info", "A service in the current or latest upgrade.", "service", p.Service, "from", p.From, "to", p.To)
		s.flag("service_upgrade_irreversible", "Whether the upgrade has passed its point of no return.", p.Irreversible, "service", p.Service)
		for member, reverted := range p.Reverted {
			s.flag("service_upgrade_reverted", "Whether a host was reverted to its previous version of the service in this upgrade.", reverted, "service", p.Service, "member", member)
		}
	}
}
