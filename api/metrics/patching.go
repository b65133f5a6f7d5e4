package metrics

import (
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// patching adds the state of all hosts together, unless none is enabled.
func (s scrape) patching(from Sources) {
	p, err := from.Patching(time.Now())
	if err != nil || !p.InUse() { // readiness reports a failed read
		return
	}
	states := map[string][]string{"current": p.Current, "behind": p.Behind, "unknown": p.Unknown, "not-enabled": p.NotEnabled}
	for state, hosts := range states {
		s.gauge("patching_hosts", "Hosts by the state of their updates.", float64(len(hosts)), "state", state)
	}
	s.flag("patching_needs_operator", "Whether patching needs a person.", len(p.Calls) > 0)
	if len(p.Calls) > 0 {
		// The rules page with this label, so a routine approval must not hide a fault.
		fault := slices.IndexFunc(p.Calls, func(call model.OperatorCall) bool { return !call.ForApproval() })
		call := p.Calls[max(fault, 0)]
		s.is("patching_call_info", "The most urgent reason why patching needs a person.",
			"cause", strings.ToValidUTF8(call.Cause, ""), "command", call.Command)
	}
	calls := map[model.WaitCause]int{}
	for _, call := range p.Calls {
		if call.Wait != nil {
			calls[call.Wait.Cause]++
		}
	}
	for cause, n := range calls {
		s.gauge("patching_calls", "Reasons why patching needs a person, by their cause in the runbook.", float64(n), "cause", string(cause))
	}
	s.timestamp("patching_security_since_seconds", "Time at which the oldest waiting security update was first seen.",
		timetext.Stored(p.SecuritySince))
	s.timestamp("patching_next_timestamp_seconds", "Time of the next step of a patch or a schedule.", timetext.Stored(p.NextAt))
	s.flag("host_scheduled", "Whether a patch schedule covers this host.",
		slices.Contains(p.Scheduled, from.Self.Name), "member", from.Self.Name)
}
