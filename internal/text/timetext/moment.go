package timetext

import (
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var (
	dateAndT    = lazyregexp.New(`^(\d{4}-\d\d-\d\d)T`)
	spacedShift = lazyregexp.New(` ([+-]\d)`)
)

// Moment parses an ISO 8601 date and time, with T or a space between them and optional seconds. If the text
// has no UTC offset, it is read in the given zone, and local is true.
func Moment(text string, zone *time.Location) (t time.Time, local, ok bool) {
	text = strings.ToUpper(strings.Join(strings.Fields(text), " "))
	text = spacedShift.ReplaceAllString(dateAndT.ReplaceAllString(text, "$1 "), "$1")
	for _, clock := range []string{" 15:04", " 15:04:05"} {
		for _, offset := range []string{"", "Z07:00", "Z0700", "Z07"} {
			if t, err := time.ParseInLocation(time.DateOnly+clock+offset, text, zone); err == nil {
				return t, offset == "", true
			}
		}
	}
	return t, false, false
}
