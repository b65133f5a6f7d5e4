package timetext

import (
	"regexp"
	"strings"
)

var (
	spacedDash  = regexp.MustCompile(`\s*[-–—]\s*`)
	spacedComma = regexp.MustCompile(`\s*,\s*`)
	shortHour   = regexp.MustCompile(`(^|[\s-])([0-9]:)`)
	everyDay    = regexp.MustCompile(`(?i)^(\s*)daily\s+([0-9]+:)`)
	longDay     = regexp.MustCompile(`(?i)\b(?:(mon|fri|sun)|(tue)s|(wed)nes|(thu)rs|(sat)ur)day\b`)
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
