package hostreport

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
)

// Source is what the cluster knows of a host.
type Source struct {
	Name    string
	Labels  model.Labels
	Removed bool              // it is no member
	InTurn  bool              // a turn has changed it during the report
	Status  *model.HostStatus // its answer; nil if it gave none

	evidence.Host
	Changes []model.HostChange // oldest first

	Mentions      []system.Mention // its answer about the packages of Fix.Changelogs
	MentionsError error

	unrecorded bool // Update has added to Changes
}

// Update brings the recorded state up to the host's answer.
func (s *Source) Update(now time.Time) {
	if s.unknown() != "" {
		return
	}
	h, found, _ := evidence.Observe(s.Host, *s.Status, now)
	if !s.Status.Enabled { // so nothing of this is recorded
		h.Recorded = s.Recorded
		for i, one := range h.Pending {
			if one.FirstSeen == h.Heard {
				h.Pending[i].FirstSeen = ""
			}
		}
	}
	s.Host = h
	s.unrecorded = len(found) > 0
	s.Changes = append(s.Changes, found...)
}

// unknown says why the host's present state is not known, or returns "".
func (s *Source) unknown() string {
	switch {
	case s.Removed:
		return "it is no member of this cluster"
	case s.InTurn:
		return "it is being patched or rebooted"
	case s.Status == nil:
		return "it does not answer"
	}
	return s.Status.Unknown
}

// Report returns the host's part of r. fix is nil unless r is about a CVE id.
func (s *Source) Report(r model.HostReport, fix *Fix) model.ReportedHost {
	h := model.ReportedHost{Name: s.Name, Labels: s.Labels, Recorded: s.Recorded, Heard: s.Heard, Refreshed: s.Refreshed,
		Distribution: s.Distribution, Kernel: s.Boot.Kernel, Changes: []model.HostChange{}}
	h.Pending, h.Fixes = fix.narrow(s.Host, s.Pending, s.Fixes)
	h.Pending = withDays(h.Pending, s.Heard)
	for _, c := range slices.Backward(s.Changes) {
		c.Packages, c.Fixes = fix.narrow(s.Host, c.Packages, c.Fixes)
		c.Packages = withDays(c.Packages, c.Ended)
		if InPeriod(r, c) && (fix == nil || len(c.Packages) > 0) {
			h.Changes = append(h.Changes, c)
		}
	}
	switch why := s.unknown(); {
	case why != "" && s.Heard != "":
		h.State, h.Why = model.HostUnknown, []string{why, "its last record is of " + Minute(s.Heard)}
	case why != "":
		h.State, h.Why = model.HostUnknown, []string{why}
	case fix != nil:
		h.State, h.Why = fix.judge(s, h.Pending)
	default:
		h.State, h.Why = s.judge()
	}
	if s.MentionsError != nil {
		h.Why = append(h.Why, "its changelogs were not read: "+s.MentionsError.Error())
	}
	if s.unrecorded {
		h.Why = slices.Insert(h.Why, 0, "its latest change is not recorded yet")
	}
	if s.Removed {
		h.State = model.HostRemoved
	}
	return h
}

func withDays(updates []model.DatedUpdate, until string) []model.DatedUpdate {
	all := append([]model.DatedUpdate{}, updates...)
	for i, one := range all {
		if one.FirstSeen != "" && !one.Reverted {
			all[i].Days = new(math.Round(max(0, between(one.FirstSeen, until).Hours())/24*10) / 10)
		}
	}
	return all
}

// between takes a missing time for the year 1.
func between(from, to string) time.Duration {
	return timetext.Stored(to).Sub(timetext.Stored(from))
}

// isDue reports whether a pending update counts against its host. A phased one is not released to it yet.
func isDue(one model.DatedUpdate) bool { return one.LeftOut != system.LeftOutPhased }

func (s *Source) judge() (model.HostState, []string) {
	why := slices.Concat(s.doubts(), s.oldCode())
	if !s.Status.Enabled {
		why = append(why, "it is not enabled, so its changes are not recorded")
	}
	switch {
	case slices.ContainsFunc(s.Pending, isDue):
		return model.HostPending, why
	case s.doubts() != nil:
		return model.HostUnknown, why
	case !evidence.Settled(*s.Status):
		return model.HostInstalled, why
	}
	return model.HostCurrent, why
}

// doubts says why the host may lack more updates than it knows of.
func (s *Source) doubts() (why []string) {
	if s.Refreshed == "" {
		why = append(why, "no refresh of its package lists is known")
	} else if between(s.Refreshed, s.Heard) > system.ListsAge {
		why = append(why, "its package lists are of "+Minute(s.Refreshed))
	}
	if s.Status.RefreshError != "" {
		why = append(why, "its last refresh has failed: "+s.Status.RefreshError)
	}
	if s.Status.SecurityUnknown != "" {
		why = append(why, "its security updates are unknown: "+s.Status.SecurityUnknown)
	}
	return why
}

// oldCode says why the host is not settled.
func (s *Source) oldCode() (why []string) {
	if s.Status.NeedsReboot == model.NeedYes {
		why = append(why, "it needs a reboot: "+s.Status.RebootReason)
	} else if s.Status.NeedsReboot != model.NeedNo {
		why = append(why, "it may need a reboot: "+s.Status.RebootReason)
	}
	if s.Status.FailedKernel != "" {
		why = append(why, "kernel "+s.Status.FailedKernel+" has failed its trial")
	}
	if units := slices.Concat(s.Status.NeedsRestart, slices.Sorted(maps.Keys(s.Status.Stale))); len(units) > 0 {
		why = append(why, "replaced code runs in "+strings.Join(units, ", "))
	}
	return why
}
