package run

import (
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/internal/text/timetext"
)

// schedule applies --at and --window to o. Empty values are ignored.
func schedule(o *client.RunOptions, at, window string, now time.Time, zone func() (string, bool)) error {
	if at != "" {
		t, err := parseAt(at, now)
		if err != nil {
			return err
		}
		o.At = &t
	}
	if window != "" {
		full, err := InZone(window, zone)
		if err != nil {
			return err
		}
		o.Window = &full
	}
	return nil
}

// parseAt parses the value of --at. The time may have a UTC offset or be followed by a zone name. Otherwise
// it uses the time zone of the argument now.
func parseAt(text string, now time.Time) (time.Time, error) {
	if t, local, ok := timetext.Moment(text, time.UTC); ok && !local {
		return t, nil
	}
	plain, err := timetext.Clocks(text)
	if err != nil {
		return now, fmt.Errorf("at: %w", err)
	}
	words := strings.Fields(plain)
	if n := len(words); n > 1 && !strings.Contains(words[n-1], ":") {
		zone, err := timetext.Zone(words[n-1])
		if err != nil {
			return now, fmt.Errorf("at %q: %w", text, err)
		}
		now, words = now.In(zone), words[:n-1]
	}
	t, ok := parseWallClock(strings.Join(words, " "), now)
	if !ok {
		return now, fmt.Errorf("at %q: expected 22:00, 2026-11-21 22:00 or 2026-11-21T22:00:00+01:00", text)
	}
	if err := checkLocal(); err != nil && now.Location() == time.Local {
		return now, fmt.Errorf("at %q: %w: set it to one such as Asia/Tokyo, or write the zone after the time", text, err)
	}
	return t, nil
}

// parseWallClock parses a date and time, or a time of day, in the time zone of the argument now. A time of
// day means its next occurrence.
func parseWallClock(text string, now time.Time) (t time.Time, ok bool) {
	if t, local, ok := timetext.Moment(text, now.Location()); ok {
		return t, local // refuse a UTC offset, which cannot be combined with a zone name
	}
	for _, layout := range []string{"15:04", time.TimeOnly} {
		clock, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		on := func(day int) time.Time {
			return time.Date(now.Year(), now.Month(), day, clock.Hour(), clock.Minute(), clock.Second(), 0, now.Location())
		}
		if today := on(now.Day()); today.After(now) {
			return today, true
		}
		return on(now.Day() + 1), true
	}
	return now, false
}
