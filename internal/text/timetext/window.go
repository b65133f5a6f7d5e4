package timetext

import (
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var (
	spacedDash  = lazyregexp.New(`\s*[-–—]\s*`)
	spacedComma = lazyregexp.New(`\s*,\s*`)
	shortHour   = lazyregexp.New(`(^|[\s-])([0-9]:)`)
	everyDay    = lazyregexp.New(`(?i)^(\s*)daily\s+([0-9]+:)`)
	longDay     = lazyregexp.New(`(?i)\b(?:(mon|fri|sun)|(tue)s|(wed)nes|(thu)rs|(sat)ur)day\b`)
)

// Window normalizes windows, separated by semicolons, to the form that window.Parse accepts in every release:
// "Saturday, Sunday 2:00 - 4:00 utc" becomes "Sat,Sun 02:00-04:00 UTC". It fails only for an invalid zone,
// and leaves other errors to window.Parse.
func Window(text string) (string, error) {
	windows := strings.Split(text, ";")
	for i, w := range windows {
		w = spacedDash.ReplaceAllString(w, "-")
		w = everyDay.ReplaceAllString(w, "$1$2")
		w = spacedComma.ReplaceAllString(w, ",")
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
