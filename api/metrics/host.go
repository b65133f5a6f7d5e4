package metrics

import (
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report"
)

// host adds the state of this member's host. h is nil unless the host is enabled.
func (s scrape) host(member string, h *model.HostStatus) {
	s.is("host_info", "The name of this member, which alerts use to match its host's turn or maintenance.", "member", member)
	if h == nil {
		return
	}
	const unknownHelp = "Whether this host could not determine its updates, its security updates, or its need for a reboot."
	rebootKnown := h.NeedsReboot == model.NeedYes || h.NeedsReboot == model.NeedNo
	s.flag("host_unknown", unknownHelp, h.Unknown != "", "member", member, "what", "updates")
	s.flag("host_unknown", unknownHelp, !rebootKnown, "member", member, "what", "reboot")
	if h.Unknown == "" {
		s.flag("host_unknown", unknownHelp, h.SecurityUnknown != "", "member", member, "what", "security-updates")
		s.updates(member, h)
	}
	if rebootKnown {
		s.flag("host_reboot_needed", "Whether this host needs a reboot; absent if that is unknown.", h.NeedsReboot == model.NeedYes, "member", member)
	}
	for _, service := range h.NeedsRestart {
		s.is("host_restart_needed", "A service on this host that runs a replaced file.", "member", member, "service", service)
	}
	for unit := range h.Stale {
		s.is("host_stale_unit", "An unregistered unit on this host that runs replaced code.", "member", member, "unit", unit)
	}
	for _, unit := range h.Unprotected {
		s.is("host_unprotected_unit", "A listening unit on this host that is neither registered nor adopted.", "member", member, "unit", unit)
	}
}

func (s scrape) updates(member string, h *model.HostStatus) {
	known := h.SecurityUnknown == "" // otherwise a count of 0 proves nothing, and is left out
	rest := "other"
	if !known {
		rest = "unknown"
	}
	counts := map[string]int{rest: h.Updates - h.SecurityUpdates, "left-out": len(h.Packages) - h.Updates}
	if known || h.SecurityUpdates > 0 {
		counts["security"] = h.SecurityUpdates
	}
	if known || h.HeldSecurityUpdates > 0 {
		s.gauge("host_held_security_updates", "Security updates that a patch leaves out.", float64(h.HeldSecurityUpdates), "member", member)
	}
	for class, count := range counts {
		s.gauge("host_updates", "Pending updates of this host's packages; a patch installs all but the class left-out.", float64(count), "member", member, "class", class)
	}
	if since := timetext.Stored(h.SecuritySince); !since.IsZero() {
		s.timestamp("host_security_since_seconds", "Time since which this host has continuously had pending security updates.", since, "member", member)
	}
}

// hostsOut adds the hosts that are in maintenance, or have a turn in a patch or a reboot. Every member
// reports them, since such a host may be down.
func (s scrape) hostsOut(f report.Figures) {
	const name, help = "host_out_since_seconds", "Start time of a host's maintenance, or of its turn in a patch or a reboot."
	for _, m := range f.Members {
		s.timestamp(name, help, m.Maintenance, "member", m.Name, "cause", "maintenance")
		s.timestamp(name, help, m.HostTurn, "member", m.Name, "cause", "turn")
		s.span("host_turn_limit_seconds", "Deadline plus probation of a host's turn in a patch or a reboot.", m.HostLimit, "member", m.Name)
	}
}
