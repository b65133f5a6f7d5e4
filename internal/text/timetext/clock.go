package timetext

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

const clockPattern = `([0-9]{1,2})((?::[0-9]{2}){0,2})`

var (
	halfOfDay  = lazyregexp.New(`(?i)([0-9])\s*([ap])\.?m\b\.?`)
	noon       = lazyregexp.New(`(?i)\bnoon\b`)
	midnight   = lazyregexp.New(`(?i)\bmidnight\b`)
	twelveHour = lazyregexp.New(`(?i)(^|[\s-])` + clockPattern + `([ap]m)\b`)
	clockRange = lazyregexp.New(`(?i)(?:^|\s)` + clockPattern + `([ap]m)?-` + clockPattern + `([ap]m)?(?:\s|$)`)
)

// Clocks rewrites times such as 2am, 10:30 p.m., midnight and 2-5am for the 24-hour clock. It refuses a range such as 10-2am.
func Clocks(text string) (string, error) {
	text = halfOfDay.ReplaceAllString(text, "$1${2}m")
	text = noon.ReplaceAllString(text, "12pm")
	text = midnight.ReplaceAllString(text, "00:00")
	if parts := clockRange.FindStringSubmatch(text); parts != nil {
		from, to := clockOf(parts[1:]), clockOf(parts[4:])
		switch {
		case from.half == "" && to.half == "":
		case from.unclear && from.hour%12 < to.hour%12:
			text = strings.Replace(text, parts[0], strings.Replace(parts[0], "-", to.half+"-", 1), 1)
		case from.unclear || to.unclear:
			return "", fmt.Errorf("%q is ambiguous: give both times am or pm, as in 10pm-2am", strings.TrimSpace(parts[0]))
		}
	}
	return twelveHour.ReplaceAllStringFunc(text, func(match string) string {
		parts := twelveHour.FindStringSubmatch(match)
		c := clockOf(parts[2:])
		if c.hour < 1 || c.hour > 12 {
			return match
		}
		hour := c.hour % 12
		if c.half == "pm" {
			hour += 12
		}
		return fmt.Sprintf("%s%02d%s", parts[1], hour, cmp.Or(c.minutes, ":00"))
	}), nil
}

type clock struct {
	hour    int
	minutes string // with the colon, and any seconds
	half    string // am, pm or ""
	unclear bool   // beside a time with am or pm, it could be in either half of the day
}

// clockOf takes the two groups of clockPattern and the half of the day.
func clockOf(parts []string) clock {
	hour, _ := strconv.Atoi(parts[0]) // at most two digits
	c := clock{hour: hour, minutes: parts[1], half: strings.ToLower(parts[2])}
	c.unclear = c.half == "" && hour <= 12 && parts[0][0] != '0'
	return c
}
