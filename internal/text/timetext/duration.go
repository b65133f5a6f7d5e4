// Package timetext reads durations, time zones and windows as people write them. Stored text
// must stay readable for earlier releases, so callers store the normalized form.
package timetext

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var (
	leadingDays  = lazyregexp.New(`^([0-9]+(?:\.[0-9]+)?)d([0-9].*)?$`)
	leadingWeeks = lazyregexp.New(`^(-?)([0-9]+(?:\.[0-9]+)?)w(?:([0-9]+(?:\.[0-9]+)?)d)?([0-9].*)?$`)
	// A lone M is no unit, because it may mean months.
	unitWord   = lazyregexp.New(`([0-9]) ?(?:(?i:(w)(?:eeks?|ks?)?|(d)(?:ays?)?|(h)(?:ours?|rs?)?|(m)in(?:ute)?s?|(s)(?:ec(?:ond)?s?)?)|(m))`)
	betweenTwo = lazyregexp.New(`([a-z])(?:,? and |, ?| )([0-9])`)
)

// Duration is time.ParseDuration with days of 24 hours, weeks and words, as in 1d12h, 1w or "3 days".
func Duration(text string) (time.Duration, error) {
	d, ok := parseShort(ShortDuration(text))
	if !ok {
		return time.ParseDuration(text) // for its error
	}
	return d, nil
}

// ShortDuration normalizes a duration to the form that every release reads: "1 week, 2 hours" becomes "7d2h".
// It returns an invalid one unchanged.
func ShortDuration(text string) string {
	short := unitWord.ReplaceAllStringFunc(strings.Join(strings.Fields(text), " "), func(match string) string {
		return strings.ToLower(unitWord.ReplaceAllString(match, "$1$2$3$4$5$6$7"))
	})
	short = betweenTwo.ReplaceAllString(short, "$1$2")
	if parts := leadingWeeks.FindStringSubmatch(short); parts != nil {
		weeks, _ := strconv.ParseFloat(parts[2], 64) // parseShort refuses an overflow
		days, _ := strconv.ParseFloat(parts[3], 64)  // 0 if there are none
		short = fmt.Sprintf("%s%.12gd%s", parts[1], 7*weeks+days, parts[4])
	}
	if _, ok := parseShort(short); !ok {
		return text
	}
	return short
}

func parseShort(text string) (d time.Duration, ok bool) {
	unsigned, negative := strings.CutPrefix(text, "-")
	parts := leadingDays.FindStringSubmatch(unsigned)
	if parts == nil {
		d, err := time.ParseDuration(text)
		return d, err == nil
	}
	hours, err := time.ParseDuration(parts[1] + "h")
	var rest time.Duration
	if err == nil && parts[2] != "" {
		rest, err = time.ParseDuration(parts[2])
	}
	if err != nil || hours > (math.MaxInt64-rest)/24 {
		return 0, false
	}
	if negative {
		return -(24*hours + rest), true
	}
	return 24*hours + rest, true
}
