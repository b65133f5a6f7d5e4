package hostreport

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/model"
)

// This file has the texts that the table, the CSV file and the page share.

// Minute shortens a time in UTC to "2026-01-31 14:00".
func Minute(stamp string) string { return strings.Replace(fmt.Sprintf("%.16s", stamp), "T", " ", 1) }

// Release shortens a distribution's name such as "Debian GNU/Linux 13 (trixie)" to "Debian 13".
func Release(distribution string) string {
	name, _, _ := strings.Cut(distribution, " (")
	return cmp.Or(strings.Replace(name, " GNU/Linux", "", 1), "unknown")
}

// Period describes the time for which a report lists changes.
func Period(r model.HostReport) string {
	return "from " + cmp.Or(Minute(r.Since), "the first record") + " to " + Minute(min(cmp.Or(r.Until, r.Made), r.Made))
}

// Open counts a host's pending updates.
func Open(h model.ReportedHost) string {
	if h.State == model.HostUnknown || h.State == model.HostRemoved {
		return "unknown"
	}
	var security, held, phased int
	for _, one := range h.Pending {
		if one.Security {
			security++
		}
		if !isDue(one) {
			phased++
		} else if one.LeftOut != "" {
			held++
		}
	}
	if security+held+phased == 0 {
		return strconv.Itoa(len(h.Pending))
	}
	var parts []string
	if security > 0 {
		parts = append(parts, fmt.Sprint(security, " security"))
	}
	if held > 0 {
		parts = append(parts, fmt.Sprint(held, " left out"))
	}
	if phased > 0 {
		parts = append(parts, fmt.Sprint(phased, " phased"))
	}
	return fmt.Sprintf("%d (%s)", len(h.Pending), strings.Join(parts, ", "))
}

// Oldest returns the days of the oldest pending update that is not phased, or "".
func Oldest(h model.ReportedHost) string {
	var due []model.DatedUpdate
	for _, one := range h.Pending {
		if isDue(one) {
			due = append(due, one)
		}
	}
	return longest(h, due)
}

// Slowest returns the most days that an installed update had been pending, or "".
func Slowest(h model.ReportedHost) string {
	var all []model.DatedUpdate
	for _, c := range h.Changes {
		all = append(all, c.Packages...)
	}
	return longest(h, all)
}

func longest(h model.ReportedHost, updates []model.DatedUpdate) string {
	var most model.DatedUpdate
	for _, one := range updates {
		if one.Days != nil && (most.Days == nil || *one.Days > *most.Days) {
			most = one
		}
	}
	return Days(h, most)
}

// Days formats an update's days. It adds "+" if the update was already pending when the host's records began.
func Days(h model.ReportedHost, one model.DatedUpdate) string {
	if one.Days == nil {
		return ""
	}
	if one.FirstSeen <= h.Recorded {
		return fmt.Sprintf("%.1f+", *one.Days)
	}
	return fmt.Sprintf("%.1f", *one.Days)
}

// Security returns "yes", "no" or "unknown".
func Security(one model.DatedUpdate) string {
	switch {
	case one.Security:
		return "yes"
	case one.SecurityUnknown:
		return "unknown"
	}
	return "no"
}

// Remark says why an update is not in effect, or returns "".
func Remark(one model.DatedUpdate) string {
	if one.Reverted {
		return "taken back"
	}
	return one.LeftOut
}

// FixesOf returns the CVE ids of one package.
func FixesOf(all []model.Fixes, name string) (found model.Fixes) {
	for _, f := range all {
		if slices.Contains(f.Packages, name) {
			found.CVEs = append(found.CVEs, f.CVEs...)
			found.Unknown = cmp.Or(found.Unknown, f.Unknown)
		}
	}
	return found
}

// Describe says what a change was, apart from its end and its packages.
func Describe(c model.HostChange) string {
	text := fmt.Sprintf("%s by %s", c.Kind, c.By)
	switch c.Kind {
	case model.ChangeSilence:
		text = "state unknown: no record since " + Minute(c.Began)
	case model.ChangeFound:
		text = "changed since " + Minute(c.Began) + ", and no run has recorded it"
		if c.By != "" {
			text = "changed since " + Minute(c.Began) + " by " + c.By
		}
	}
	if c.Booted != "" {
		text += "; rebooted into kernel " + c.Booted
	} else if len(c.Restarted) > 0 {
		text += "; restarted " + strings.Join(c.Restarted, ", ")
	}
	if c.Failure != "" {
		text += "; FAILED: " + c.Failure
	}
	return text
}
