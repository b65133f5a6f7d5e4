// Package hostreport builds the report on the hosts from their evidence, and writes it as CSV or HTML.
package hostreport

import (
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// Query holds the options of a report as a user has typed them. Each may be empty.
type Query struct{ Since, Until, On, CVE string }

var cveID = lazyregexp.New(`^(?i:CVE[\pP ]?)?(\d{4})[\pP ](\d{4,12})$`)

// Begin checks a query, and returns its report without hosts.
func Begin(q Query, now time.Time) (model.HostReport, error) {
	r := model.HostReport{Made: model.Stamp(now), On: q.On, Hosts: []model.ReportedHost{}, Notes: []string{
		"The states and the pending updates are those of now. Times are in UTC.",
		"CVE ids are the fixes that the updates name in their changelogs or advisories. This is not a vulnerability scan.",
	}}
	if q.Since != "" {
		start, _, err := timetext.Period(q.Since, now)
		if err != nil {
			return r, model.Problemf(model.Malformed, "option since: %v", err)
		}
		r.Since = model.Stamp(start)
	}
	if r.Since > r.Made {
		return r, model.Problemf(model.Malformed, "option since: %s is in the future, as it is %s UTC: give an earlier date",
			Minute(r.Since), Minute(r.Made))
	}
	if q.Until != "" {
		_, end, err := timetext.Period(q.Until, now)
		if err != nil {
			return r, model.Problemf(model.Malformed, "option until: %v", err)
		}
		r.Until = model.Stamp(end)
		if r.Until <= r.Since {
			return r, model.Problemf(model.Malformed, "option until: %.70q is not after %.70q: give a later date", q.Until, q.Since)
		}
	}
	if id := cveID.FindStringSubmatch(strings.TrimSpace(q.CVE)); id != nil {
		r.CVE = "CVE-" + id[1] + "-" + id[2]
	} else if q.CVE != "" {
		return r, model.Problemf(model.Malformed, "option cve: %.70q is not a CVE id: give one, such as CVE-2024-6387", q.CVE)
	}
	return r, nil
}

// InPeriod reports whether a change may have taken place in a report's period.
func InPeriod(r model.HostReport, c model.HostChange) bool {
	return c.Ended >= r.Since && (r.Until == "" || c.Began < r.Until)
}
