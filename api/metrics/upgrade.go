package metrics

import (
	"time"

	"github.com/theseusd/theseus/upgrader/report"
)

// cluster adds the version metrics.
func (s scrape) cluster(f report.Figures) {
	s.is("cluster_info", "The cluster version, which changes when an upgrade is completed.", "version", f.Version)
	for _, m := range f.Members {
		if m.Version != "" {
			s.is("member_info", "The version that a member runs, according to this member's records.", "member", m.Name, "version", m.Version)
		}
	}
}

// upgrade adds the metrics of the current upgrade. For a run of services or hosts it omits the series about
// theseusd's versions and binaries.
func (s scrape) upgrade(f report.Figures) {
	up := f.Upgrade
	if up == nil {
		return
	}
	ofDaemon := f.OfDaemon()
	if up.TakesHost {
		s.is("host_run_info", "The current or latest run is a patch or a reboot of the hosts.")
	}
	if ofDaemon {
		s.is("upgrade_info", "The current or latest upgrade.", "from", up.From, "to", up.To)
	}
	s.is("upgrade_status", "Status of the current or latest upgrade; a running upgrade has no outcome.", "status", up.Status, "phase", up.Phase, "outcome", up.Outcome)
	s.gauge("upgrade_progress_ratio", "Progress of the upgrade, from 0 to 1.", up.Progress)
	s.flag("upgrade_needs_operator", "Whether the upgrade needs a person, as its param needs-operator says.", up.Stuck)
	s.flag("upgrade_rollback_requested", "Whether an operator has requested the rollback of this upgrade.", up.RollbackRequested)
	s.timestamp("upgrade_start_time_seconds", "Start time of the upgrade.", up.Began)
	s.span("upgrade_duration_seconds", "Duration of the upgrade, so far if it is still running.", up.Took(time.Now()))
	for _, m := range f.Members {
		s.progress(m, up.Turn)
		if ofDaemon && m.Step != "" {
			s.flag("upgrade_member_reverted", "Whether a member was reverted to its previous binary in this upgrade.", m.Reverted, "member", m.Name)
		}
	}
}

// progress adds a member's progress in the upgrade.
func (s scrape) progress(m report.MemberFigures, limit time.Duration) {
	if m.Step == "" {
		return
	}
	s.is("upgrade_member_step", "A member's current step in the upgrade.", "member", m.Name, "step", string(m.Step))
	s.span("upgrade_member_turn_seconds", "Duration of a member's last turn, including probation.", m.Took, "member", m.Name)
	if !m.Turn.IsZero() {
		s.timestamp("upgrade_turn_start_time_seconds", "Start time of a member's current turn.", m.Turn, "member", m.Name)
		s.span("upgrade_turn_limit_seconds", "Time limit of a member's current turn, including probation.", limit, "member", m.Name)
	}
}
