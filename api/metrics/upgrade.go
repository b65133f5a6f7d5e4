package metrics

import (
	"time"

	"github.com/theseusd/theseus/upgrader/report"
)

// cluster adds the version metrics.
func (s scrape) cluster(f report.Figures) {
	s.is("cluster_info", "The version that the cluster is at: an upgrade moves it when it is completed.", "version", f.Version)
	for _, m := range f.Members {
		if m.Version != "" {
			s.is("member_info", "The version that a member runs, as this one has it on record.", "member", m.Name, "version", m.Version)
		}
	}
}

// upgrade adds the metrics of the current upgrade. For a service upgrade it omits the series about theseusd's
// versions and binaries.
func (s scrape) upgrade(f report.Figures) {
	up := f.Upgrade
	if up == nil {
		return
	}
	ofDaemon := len(f.Passes) == 0
	if ofDaemon {
		s.is("upgrade_info", "The upgrade on record.", "from", up.From, "to", up.To)
	}
	s.is("upgrade_status", "How the upgrade on record is; there is no outcome while it is running.", "status", up.Status, "phase", up.Phase, "outcome", up.Outcome)
	s.gauge("upgrade_progress_ratio", "How much of the upgrade is done, from 0 to 1.", up.Progress)
	s.flag("upgrade_needs_operator", "Whether the upgrade continues only after an operator has done something.", up.Stuck)
	s.flag("upgrade_rollback_requested", "Whether an operator has requested the rollback of this upgrade.", up.RollbackRequested)
	s.timestamp("upgrade_start_time_seconds", "When the upgrade was started.", up.Began)
	s.span("upgrade_duration_seconds", "From the start of the upgrade to its end, or until now.", up.Took(time.Now()))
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
	s.is("upgrade_member_step", "Where a member is in the upgrade.", "member", m.Name, "step", string(m.Step))
	s.span("upgrade_member_turn_seconds", "How long the last turn of a member took, with its probation.", m.Took, "member", m.Name)
	if !m.Turn.IsZero() {
		s.timestamp("upgrade_turn_start_time_seconds", "When the turn began that a member has now.", m.Turn, "member", m.Name)
		s.span("upgrade_turn_limit_seconds", "How long that turn may take, with its probation.", limit, "member", m.Name)
	}
}
