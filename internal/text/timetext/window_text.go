package timetext

import (
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var (
	spacedDash  = lazyregexp.New(`(?i)\s*[-–—]\s*|\s+(?:to|through|until)\s+`)
	spacedComma = lazyregexp.New(`(?i),?\s+(?:and|&)\s+|\s*,\s*`)
	otherSpace  = lazyregexp.New(`\p{Zs}`)
	shortHour   = lazyregexp.New(`(^|[\s-])([0-9]:)`)
	beforeTime  = lazyregexp.New(`(?i)([a-z])(?:,|\s+(?:at|from)\s+)([0-9])`)
	everyDay    = lazyregexp.New(`(?i)^(\s*)(?:daily|nightly|every\s*(?:day|night))\s+([0-9]+:)`)
	// "Every 2nd Tue" is left to be refused, because it may mean a fortnight.
	beforeDay = lazyregexp.New(`(?i)^(\s*)(?:every|on)\s+(mon|tue|wed|thu|fri|sat|sun)`)
	weekdays  = lazyregexp.New(`(?i)\b(?:week|work)days?\b`)
	weekends  = lazyregexp.New(`(?i)\bweekends?\b`)
	longDay   = lazyregexp.New(`(?i)\b(?:(mon|fri|sun)|(tue)s|(wed)(?:ne)?s|(thu)rs?|(sat)ur)(?:days?)?\b`)
)

// NormalWindow normalizes windows, separated by semicolons, to the form that ParseWindow accepts in every release:
// "Saturday, Sunday 2:00 - 4:00 utc" becomes "Sat,Sun 02:00-04:00 UTC", and "weekdays 2am-5am" becomes "Mon-Fri 02:00-05:00".
// It fails only for an invalid zone or an ambiguous time, and leaves other errors to ParseWindow.
func NormalWindow(text string) (string, error) {
	windows := strings.Split(text, ";")
	for i, w := range windows {
		w = otherSpace.ReplaceAllString(w, " ")
		w = spacedDash.ReplaceAllString(w, "-")
		w = spacedComma.ReplaceAllString(w, ",")
		w, err := Clocks(beforeTime.ReplaceAllString(w, "$1 $2"))
		if err != nil {
			return "", err
		}
		w = everyDay.ReplaceAllString(w, "$1$2")
		w = weekdays.ReplaceAllString(w, "Mon-Fri")
		w = weekends.ReplaceAllString(w, "Sat,Sun")
		w = beforeDay.ReplaceAllString(w, "$1$2")
		w = shortHour.ReplaceAllString(w, "${1}0$2")
		w = longDay.ReplaceAllString(w, "$1$2$3$4$5")
		words := strings.Fields(w)
		if n := len(words); n > 1 && strings.Contains(words[n-2], ":") && !strings.Contains(words[n-1], ":") {
			zone, err := Zone(words[n-1])
			if err != nil {
				return "", err
			}
			w = w[:strings.LastIndex(w, words[n-1])] + zone.String()
		}
		windows[i] = w
	}
	return strings.Join(windows, ";"), nil
}
