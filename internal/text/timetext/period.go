package timetext

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var (
	ago     = lazyregexp.New(`^(?:last |-)?(\d{1,4}) ?(h|hours?|d|days?|w|weeks?|mo|months?|y|years?)(?: ago)?$`)
	ordinal = lazyregexp.New(`(\d)(st|nd|rd|th)\b`)

	dayLayouts = []string{"2006-1-2", "2006/1/2", "2006.1.2", "20060102", "2.1.2006", "2/1/2006", "1/2/2006",
		"2 Jan 2006", "2 January 2006", "Jan 2 2006", "January 2 2006", "2-Jan-2006"}
	monthLayouts = []string{"2006-1", "2006/1", "1/2006", "Jan 2006", "January 2006"}
)

// Period reads a day, a month or a year in UTC, and returns its start and the start of the next. For a moment, such as
// "30d" or "2026-01-31 14:00", both are equal.
func Period(text string, now time.Time) (start, end time.Time, err error) {
	if t, _, ok := Moment(strings.TrimSuffix(text, " UTC"), time.UTC); ok {
		return t, t, nil
	}
	now = now.UTC()
	plain := strings.Join(strings.Fields(strings.ToLower(strings.ReplaceAll(text, ",", " "))), " ")
	plain = spellOut(ordinal.ReplaceAllString(plain, "$1"), now)
	if m := ago.FindStringSubmatch(plain); m != nil {
		n, _ := strconv.Atoi(m[1]) // at most four digits
		t := map[byte]time.Time{'h': now.Add(-time.Duration(n) * time.Hour), 'd': now.AddDate(0, 0, -n), 'w': now.AddDate(0, 0, -7*n),
			'm': now.AddDate(0, -n, 0), 'y': now.AddDate(-n, 0, 0)}[m[2][0]]
		return t, t, nil
	}
	days, months, years := readings(plain, now, dayLayouts...), readings(plain, now, monthLayouts...), readings(plain, now, "2006")
	switch {
	case len(days) > 1:
		return start, end, fmt.Errorf("%q may be %s or %s: write one of these", text, days[0].Format(time.DateOnly), days[1].Format(time.DateOnly))
	case len(days) == 1:
		return days[0], days[0].AddDate(0, 0, 1), nil
	case len(months) == 1:
		return months[0], months[0].AddDate(0, 1, 0), nil
	case len(years) == 1:
		return years[0], years[0].AddDate(1, 0, 0), nil
	}
	return start, end, fmt.Errorf("%.70q is not a date: write one such as 2026-01-31, 2026-01, 31.1.2026, Jan 2026, 30d or \"last month\"", text)
}

// spellOut replaces words such as "yesterday".
func spellOut(text string, now time.Time) string {
	return cmp.Or(map[string]string{
		"now":        "0d",
		"today":      now.Format(time.DateOnly),
		"yesterday":  now.AddDate(0, 0, -1).Format(time.DateOnly),
		"last week":  "7d",
		"this month": now.Format("2006-01"),
		"last month": now.AddDate(0, 0, -now.Day()).Format("2006-01"),
		"this year":  strconv.Itoa(now.Year()),
		"last year":  strconv.Itoa(now.Year() - 1),
	}[text], text)
}

// readings returns the different times that text has in the layouts. Without a year it is the last such time before now.
func readings(text string, now time.Time, layouts ...string) (all []time.Time) {
	for _, layout := range layouts {
		t, err := time.Parse(layout, text)
		if err != nil {
			t, err = time.Parse(layout, fmt.Sprint(text, " ", now.Year()))
			if t.After(now) {
				t = t.AddDate(-1, 0, 0)
			}
		}
		if err == nil && !slices.Contains(all, t) {
			all = append(all, t)
		}
	}
	return all
}
