package metrics

import "github.com/theseusd/theseus/upgrader/report"

// runs adds each run on record, and the budgets of the services' clusters.
func (s scrape) runs(f report.Figures) {
	for _, r := range f.Runs {
		s.is("run_info", "A run on record.", "run", r.ID, "kind", r.Kind, "status", r.Status, "state", string(r.State))
		s.flag("run_needs_operator", "Whether a run needs a person, as its param needs-operator says.", r.Stuck, "run", r.ID)
		s.flag("run_awaits_approval", "Whether a run needs an operator only for an approval.", r.Unapproved, "run", r.ID)
		s.gauge("run_hosts", "Hosts of a run.", float64(len(r.Hosts)), "run", r.ID)
		s.gauge("run_hosts_done", "Hosts of a run that have nothing left to do.", float64(r.Done), "run", r.ID)
	}
	for _, b := range f.Budgets {
		if b.Service == "" {
			continue
		}
		labels := []string{"service", b.Service, "service_cluster", b.Cluster}
		s.gauge("service_budget", "Hosts of a service's cluster that may be out at once.", float64(b.Budget), labels...)
		s.gauge("service_budget_spare", "That budget, less the hosts that are out, failed, down or unhealthy.", float64(b.Spare), labels...)
	}
}
