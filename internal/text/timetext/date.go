package timetext

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var trailingZone = lazyregexp.New(`^(.*\d) ([A-Za-z][\w/+-]+)$`)

// Date reads a day with its year, and returns its start and the start of the next. For a moment, such as "2027-12-20 18:00" or
// "3 days" from now, both are equal. A text without a zone or an offset is read in zone.
func Date(text string, zone *time.Location, now time.Time) (start, end time.Time, err error) {
	text = strings.Join(strings.Fields(strings.ReplaceAll(text, ",", " ")), " ")
	if d, err := Duration(text); err == nil || strings.EqualFold(text, "now") {
		t := now.Add(d).In(zone).Truncate(time.Second)
		return t, t, nil
	}
	plain := text
	if m := trailingZone.FindStringSubmatch(text); m != nil && len(m[1]) > len("31") {
		plain = m[1]
		if zone, err = Zone(m[2]); err != nil {
			return start, end, err
		}
	}
	if t, _, ok := Moment(plain, zone); ok {
		return t, t, nil
	}
	var days []time.Time
	for _, layout := range dayLayouts {
		day, err := time.ParseInLocation(layout, ordinal.ReplaceAllString(plain, "$1"), zone)
		if err == nil && !slices.Contains(days, day) {
			days = append(days, day)
		}
	}
	switch len(days) {
	case 0:
		return start, end, fmt.Errorf("%.70q is not a date: write one such as 2027-12-20 or \"2027-12-20 18:00 Europe/Berlin\"", text)
	case 1:
		return days[0], days[0].AddDate(0, 0, 1), nil
	}
	return start, end, fmt.Errorf("%q is ambiguous: write %s or %s", text, days[0].Format(time.DateOnly), days[1].Format(time.DateOnly))
}

// Dates returns the start of one Date and the end of another. A zone that only one of them names applies to both. from may be empty,
// for now.
func Dates(from, until string, zone *time.Location, now time.Time) (start, end time.Time, err error) {
	const years = 100
	from = cmp.Or(from, "now")
	if start, _, err = Date(from, zone, now); err != nil {
		return start, end, fmt.Errorf("from: %w", err)
	}
	if _, end, err = Date(until, start.Location(), now); err != nil {
		return start, end, fmt.Errorf("until: %w", err)
	}
	if end.After(now.AddDate(years, 0, 0)) {
		return start, end, fmt.Errorf("until: %.70q is more than %d years ahead, which is the limit", until, years)
	}
	start, _, err = Date(from, end.Location(), now)
	return start, end, err
}
