// Package timetext reads durations, time zones and windows as people write them. Stored text
// must stay readable for earlier releases, so callers store the normalized form.
package timetext

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var leadingDays = lazyregexp.New(`^([0-9]+(?:\.[0-9]+)?)d([0-9].*)?$`)

// Duration is time.ParseDuration with days of 24 hours, as in 1d or 1d12h.
func Duration(text string) (time.Duration, error) {
	unsigned, negative := strings.CutPrefix(text, "-")
	parts := leadingDays.FindStringSubmatch(unsigned)
	if parts == nil {
		return time.ParseDuration(text)
	}
	hours, err := time.ParseDuration(parts[1] + "h")
	var rest time.Duration
	if err == nil && parts[2] != "" {
		rest, err = time.ParseDuration(parts[2])
	}
	if err != nil || hours > (math.MaxInt64-rest)/24 {
		return 0, fmt.Errorf("time: invalid duration %q", text)
	}
	if negative {
		return -(24*hours + rest), nil
	}
	return 24*hours + rest, nil
}
