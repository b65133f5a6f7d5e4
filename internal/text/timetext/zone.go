package timetext

import (
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // for hosts without a zone database

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// hostZone matches non-IANA names that some zone databases include. Their meaning varies between hosts.
var hostZone = lazyregexp.New(`(?i)^(|local|localtime|posixrules|(posix|right)/.*)$`)

var zoneWord = lazyregexp.New(`[A-Za-z]+`)

// Zone loads a zone of the IANA database. It corrects the case of names such as utc and europe/berlin.
func Zone(name string) (*time.Location, error) {
	if hostZone.MatchString(name) {
		return nil, fmt.Errorf("time zone %q differs from host to host: name one such as Europe/Berlin or UTC", name)
	}
	capitalized := zoneWord.ReplaceAllStringFunc(name, func(word string) string {
		if upper := strings.ToUpper(word); upper == "UTC" || upper == "GMT" {
			return upper
		}
		return strings.ToUpper(word[:1]) + strings.ToLower(word[1:])
	})
	for _, spelling := range []string{name, capitalized, strings.ToUpper(name)} {
		if zone, err := time.LoadLocation(spelling); err == nil {
			return zone, nil
		}
	}
	return nil, fmt.Errorf("unknown time zone %q: name one such as Europe/Berlin or UTC", name)
}
