package run

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/timetext"
)

// InZone normalizes the windows in text. Windows without a time zone get this machine's zone, since the
// members may be in another.
func InZone(text string, zone func() (string, bool)) (string, error) {
	text, err := timetext.NormalWindow(text)
	if err != nil {
		return "", fmt.Errorf("window: %w", err)
	}
	windows := strings.Split(text, ";")
	for i, w := range windows {
		words := strings.Fields(w)
		windows[i] = strings.Join(words, " ")
		if len(words) == 0 || !strings.Contains(words[len(words)-1], ":") {
			continue // it has a zone, or is invalid and the server will reject it
		}
		name, known := zone()
		if !known {
			return "", errors.New("window: the time zone of this machine (TZ, or /etc/localtime) has no standard name: write one after the window, as in 22:00-04:00 Europe/Berlin, or UTC")
		}
		windows[i] = strings.Join(append(words, name), " ")
	}
	return strings.Join(windows, "; "), nil
}

// utcRule matches the values of TZ that mean UTC, such as utc, UTC0 and GMT+0.
var utcRule = lazyregexp.New(`(?i)^:?(|utc|[a-z]{3,}[+-]?0+(:00)*)$`)

// checkLocal fails if Go fell back to UTC for a TZ that it cannot read, such as the POSIX rule JST-9.
func checkLocal() error {
	if tz := os.Getenv("TZ"); time.Local.String() == "UTC" && !utcRule.MatchString(tz) {
		return fmt.Errorf("TZ=%q is not the name of a time zone", tz)
	}
	return nil
}

// OwnZone returns the IANA name of this machine's time zone, from TZ or from the target of /etc/localtime.
func OwnZone() (name string, known bool) {
	if checkLocal() != nil {
		return "", false
	}
	return zoneName(time.Local, "/etc/localtime")
}

// zoneName returns the IANA name of the zone local. If Go calls the zone "Local", the name is derived from
// path, the file that it was loaded from.
func zoneName(local *time.Location, path string) (name string, known bool) {
	name = local.String()
	if name == "Local" {
		name, _ = os.Readlink(path) // a copied zone file is not a link, and so gives no name
	}
	if _, below, found := strings.Cut(name, "zoneinfo/"); found {
		name = below
	}
	zone, err := timetext.Zone(strings.TrimPrefix(name, "posix/"))
	if err != nil {
		return "", false
	}
	// In a container, the host's zone file may be mounted over the link's target, usually Etc/UTC. Loading the
	// zone by that name would read the same file, and so could not reveal the mismatch.
	compared := zone
	if strings.HasSuffix(name, "UTC") {
		compared = time.UTC
	}
	for month := range 12 {
		at := time.Now().AddDate(0, month, 0)
		if at.In(local).Format(time.DateTime) != at.In(compared).Format(time.DateTime) {
			return "", false
		}
	}
	return zone.String(), true
}
