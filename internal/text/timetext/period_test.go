package timetext

import (
	"strings"
	"testing"
	"time"
)

func TestPeriod(t *testing.T) {
	now := time.Date(2026, 3, 31, 12, 0, 0, 0, time.UTC)
	for want, texts := range map[string][]string{
		"2026-01-31 00 to 2026-02-01 00": {"2026-01-31", " 2026-1-31 ", "2026/01/31", "20260131", "31.1.2026", "31/01/2026", "1/31/2026",
			"January 31st, 2026", "31 JAN 2026", "jan 31", "31-Jan-2026"},
		"2026-02-01 00 to 2026-03-01 00": {"2026-02", "Feb 2026", "february", "Last  month", "2/2026"},
		"2025-12-01 00 to 2026-01-01 00": {"December"},
		"2025-01-01 00 to 2026-01-01 00": {"2025", "last year"},
		"2026-03-30 00 to 2026-03-31 00": {"yesterday"},
		"2026-03-17 12 to 2026-03-17 12": {"14d", "2 weeks ago", "last 14 days", "336h", "2026-03-17 12:00 UTC", "2026-03-17T14:00:00+02:00"},

		"may be 2026-02-01 or 2026-01-02": {"1/2/2026"},
		"is not a date":                   {"", "2026-02-30", "3m", "30", "soon", "99999d"},
	} {
		for _, text := range texts {
			start, end, err := Period(text, now)
			got := start.UTC().Format("2006-01-02 15") + " to " + end.UTC().Format("2006-01-02 15")
			if err != nil {
				got = err.Error()
			}
			if !strings.Contains(got, want) {
				t.Errorf("%q: got %s, want %s", text, got, want)
			}
		}
	}
}
