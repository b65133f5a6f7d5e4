package patch

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
)

// This file says which windows a blackout covers. Its dates may be in another zone than a schedule, and so miss a night.

// describeWindows returns lines about each schedule that has a host of a blackout.
func describeWindows(p ledger.Picture, schedules []scheduleFacts, b model.Blackout, now time.Time) (lines []string) {
	held := hostsOn(p, b.On)
	for _, s := range schedules {
		title := estatefile.Title(model.SectionSchedules, s.Name)
		if s.Name == "" {
			title = "the schedule"
		}
		switch {
		case !slices.ContainsFunc(held, s.selects):
		case slices.Contains(s.Options.Ignore, model.IgnoreBlackout):
			lines = append(lines, "it covers no window of "+title+", which has --ignore blackout")
		default:
			lines = append(lines, s.coverageBy(b, now).describe(title)...)
		}
	}
	return lines
}

// coverage names the openings of one schedule around a blackout, in the schedule's own zone.
type coverage struct {
	covered []string
	before  string // the last one before the blackout, unless that has passed
	after   string // the first one after it; "" if more than coverageLimit are covered
}

const (
	coverageLimit = 1000
	// lookBack is more than the time between two openings of any window.
	lookBack = 72 * 24 * time.Hour
)

func (s scheduleFacts) coverageBy(b model.Blackout, now time.Time) (c coverage) {
	from, until := timetext.Stored(b.From), timetext.Stored(b.Until)
	closes := slices.MaxFunc([]time.Time{now, from.Add(-lookBack)}, time.Time.Compare)
	for len(c.covered) < coverageLimit {
		opens := s.open.Next(closes)
		closes = s.open.Until(opens)
		name := opens.In(closes.Location()).Format("Mon 2006-01-02 15:04 MST")
		if opens.Equal(now) {
			name = "the one that is open now"
		}
		switch {
		case !opens.Before(until), !closes.After(opens):
			c.after = name
			return c
		case !closes.After(from):
			c.before = name
		case opens.Before(from), closes.After(until):
			c.covered = append(c.covered, name+" (only in part)")
		default:
			c.covered = append(c.covered, name)
		}
	}
	return c
}

func (c coverage) describe(schedule string) []string {
	const shown = 3 // at each end
	if c.after == "" {
		return []string{fmt.Sprintf("it covers at least %d windows of %s, from %s on", coverageLimit, schedule, c.covered[0])}
	}
	names := c.covered
	if n := len(names); n > 2*shown+1 {
		names = slices.Concat(names[:shown], []string{fmt.Sprint(n-2*shown, " more")}, names[n-shown:])
	}
	covers := "it covers no window of " + schedule
	if len(names) > 0 {
		covers = fmt.Sprintf("it covers %s of %s: %s", model.Counted(len(c.covered), "window"), schedule, strings.Join(names, ", "))
	}
	misses := "it does not cover the next window after it, " + c.after
	if c.before != "" {
		misses = "it does not cover the last window before it, " + c.before + ", nor the next after it, " + c.after
	}
	return []string{covers, misses}
}
