package timetext

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file parses maintenance windows, and tells when they open and close.

// Window is a set of weekly or monthly times at which members may go out of service. It follows the wall clock of its
// zone. If daylight saving skips a time, the window uses the moment of the jump. If a time occurs twice, the
// window uses the first occurrence. The zero Window is never open; use ParseWindow.
type Window struct{ parts []part }

// part is one time range on some days of the week.
type part struct {
	days     [7]bool // days on which it opens, by time.Weekday
	week     int     // which of those days in a month: 1 to 4, lastWeek, or 0 for all
	from, to int     // seconds since midnight of the opening day
	zone     *time.Location
}

// ParseWindow reads windows separated by semicolons, each written [DAYS ]HH:MM[:SS]-HH:MM[:SS][ ZONE]. DAYS, such
// as Mon-Fri or Sat,Sun, are the days on which it opens; the default is every day. A window may cross
// midnight. ZONE is an IANA time zone name; the default is UTC.
//
// One day may follow 1st, 2nd, 3rd, 4th or last, which counts within the month. Windows are stored, and members below
// protocol level 9 cannot parse that form; see IsMonthly. Any further syntax needs a new level too.
func ParseWindow(text string) (Window, error) {
	var w Window
	for _, one := range strings.Split(text, ";") {
		p, err := parsePart(strings.Fields(one))
		if err != nil {
			return Window{}, fmt.Errorf("window %q: %w; write it as 22:00-04:00, or Mon-Fri 22:00-04:00 Europe/Berlin, or 2nd Tue 02:00-05:00",
				strings.TrimSpace(one), err)
		}
		w.parts = append(w.parts, p)
	}
	return w, nil
}

// IsMonthly reports whether text is a valid window that counts days within a month.
func IsMonthly(text string) bool {
	w, _ := ParseWindow(text) // an invalid one has no parts
	return slices.ContainsFunc(w.parts, func(p part) bool { return p.week != 0 })
}

const lastWeek = -1

var weeks = map[string]int{"1st": 1, "2nd": 2, "3rd": 3, "4th": 4, "first": 1, "second": 2, "third": 3, "fourth": 4, "last": lastWeek}

func parsePart(words []string) (p part, err error) {
	p = part{days: windowEveryDay(), zone: time.UTC}
	if !strings.Contains(strings.Join(words, ""), ":") {
		return p, fmt.Errorf("expected times with hours and minutes")
	}
	if len(words) > 1 && !strings.Contains(words[0]+words[1], ":") {
		p.week = weeks[strings.ToLower(words[0])]
		if _, err := parseDay(words[1]); err != nil || p.week == 0 {
			return p, fmt.Errorf("expected days such as Sat,Sun, or one day after 1st, 2nd, 3rd, 4th or last")
		}
		words = words[1:]
	}
	if len(words) > 0 && !strings.Contains(words[0], ":") {
		if p.days, err = parseDays(words[0]); err != nil {
			return p, err
		}
		words = words[1:]
	}
	if len(words) == 0 || len(words) > 2 {
		return p, fmt.Errorf("expected days, times and a time zone, of which only the times are required")
	}
	if p.from, p.to, err = parseTimes(words[0]); err != nil || len(words) == 1 {
		return p, err
	}
	p.zone, err = parseZone(words[1])
	return p, err
}

func windowEveryDay() [7]bool { return [7]bool{true, true, true, true, true, true, true} }

func parseDays(text string) (days [7]bool, err error) {
	for _, one := range strings.Split(text, ",") {
		first, last, several := strings.Cut(one, "-")
		if !several {
			last = first
		}
		from, err := parseDay(first)
		if err != nil {
			return days, err
		}
		to, err := parseDay(last)
		if err != nil {
			return days, err
		}
		for d := from; ; d = (d + 1) % 7 {
			days[d] = true
			if d == to {
				break
			}
		}
	}
	return days, nil
}

func parseDay(text string) (time.Weekday, error) {
	for d := time.Sunday; d <= time.Saturday; d++ {
		if strings.EqualFold(text, d.String()[:3]) {
			return d, nil
		}
	}
	return 0, fmt.Errorf("%q is not a day (Mon, Tue, Wed, Thu, Fri, Sat, Sun)", text)
}

const (
	day           = 24 * 60 * 60   // seconds on the clock
	maxZoneOffset = 26 * time.Hour // exceeds every zone's offset from UTC
)

// parseTimes parses a time range. If it crosses midnight, to is increased by a day.
func parseTimes(text string) (from, to int, err error) {
	first, last, _ := strings.Cut(text, "-")
	if first == "" || last == "" {
		return 0, 0, fmt.Errorf("expected a start and an end time")
	}
	if from, err = parseClock(first); err != nil {
		return 0, 0, err
	}
	if to, err = parseClock(last); err != nil {
		return 0, 0, err
	}
	switch {
	case from == day:
		return 0, 0, fmt.Errorf("a window cannot open at 24:00: use 00:00")
	case from == to:
		return 0, 0, fmt.Errorf("the start and end times are equal; a whole day is 00:00-24:00")
	case to < from:
		to += day
	}
	return from, to, nil
}

func parseClock(text string) (int, error) {
	if text == "24:00" {
		return day, nil
	}
	for _, layout := range []string{"15:04", "15:04:05"} {
		t, err := time.Parse(layout, text)
		if err == nil && len(text) == len(layout) {
			return t.Hour()*3600 + t.Minute()*60 + t.Second(), nil
		}
	}
	return 0, fmt.Errorf("%q is not a time of day", text)
}

// parseZone loads a time zone. It rejects "Local", which may differ between members.
func parseZone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err == nil && name == "Local" {
		err = fmt.Errorf("it differs from host to host")
	}
	if err != nil {
		return nil, fmt.Errorf("time zone %q: %w: name one such as Europe/Berlin or UTC", name, err)
	}
	return zone, nil
}

// Open reports whether w is open at t.
func (w Window) Open(t time.Time) bool { return !w.closes(t).IsZero() }

// closes returns the latest end of the parts that are open at t, or the zero time if none is.
func (w Window) closes(t time.Time) (end time.Time) {
	for _, p := range w.parts {
		for offset := -2; offset <= 1; offset++ {
			from, to, opens := p.on(t, offset)
			if opens && !t.Before(from) && t.Before(to) && to.After(end) {
				end = to
			}
		}
	}
	return end
}

const (
	// lookaheadDays bounds the search of Until.
	lookaheadDays = 15
	// longestGap bounds the search of Next, in days. It exceeds two months, because a clock change may skip a window once.
	longestGap = 71
)

// Next returns when w next opens, or t if it is open. The zero Window returns the zero time.
func (w Window) Next(t time.Time) (next time.Time) {
	if w.Open(t) {
		return t
	}
	for _, p := range w.parts {
		for offset := -2; offset <= longestGap; offset++ {
			from, _, opens := p.on(t, offset)
			if opens && from.After(t) && (next.IsZero() || from.Before(next)) {
				next = from
			}
		}
	}
	return next
}

// Until returns when w closes after t, merging adjacent parts. It returns t if w is closed, and stops
// searching after lookaheadDays.
func (w Window) Until(t time.Time) time.Time {
	for limit := t.AddDate(0, 0, lookaheadDays); t.Before(limit); {
		end := w.closes(t)
		if end.IsZero() {
			break
		}
		t = end
	}
	return t
}

// on returns when p opens and closes on the day that is offset days after t. opens is false if p does not
// open on that day.
func (p part) on(t time.Time, offset int) (from, to time.Time, opens bool) {
	y, m, d := t.In(p.zone).Date()
	midnight := time.Date(y, m, d+offset, 0, 0, 0, 0, time.UTC) // UTC has no clock changes
	if !p.opensOn(midnight) {
		return from, to, false
	}
	from = wallTime(midnight.Add(time.Duration(p.from)*time.Second), p.zone)
	to = wallTime(midnight.Add(time.Duration(p.to)*time.Second), p.zone)
	return from, to, from.Before(to)
}

func (p part) opensOn(date time.Time) bool {
	if !p.days[date.Weekday()] {
		return false
	}
	last := date.AddDate(0, 0, 7).Month() != date.Month()
	return p.week == 0 || p.week == (date.Day()+6)/7 || p.week == lastWeek && last
}

// wallTime returns the first instant at which zone's wall clock shows clock (given in UTC), or the moment of
// the jump if that time is skipped. time.Date does not specify its result in these cases.
func wallTime(clock time.Time, zone *time.Location) time.Time {
	for t := clock.Add(-maxZoneOffset).In(zone); ; {
		start, end := t.ZoneBounds()
		if !end.IsZero() && !end.After(t) { // beyond a zone's table, Go ends a leap year a day early
			end = end.Add(24 * time.Hour)
		}
		_, offset := t.Zone()
		at := clock.Add(-time.Duration(offset) * time.Second)
		switch {
		case at.Before(start):
			return start
		case end.IsZero() || at.Before(end):
			return at.In(zone)
		}
		t = end
	}
}
