package timetext

import (
	"testing"
	"time"
)

func TestDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1d": 24 * time.Hour, "1.5d": 36 * time.Hour, "2d12h30m": 60*time.Hour + 30*time.Minute,
		"-1d1h": -25 * time.Hour, "0d": 0, "0": 0, "90s": 90 * time.Second,
	} {
		if got, err := Duration(text); err != nil || got != want {
			t.Errorf("%s: %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "d", "1", "1day", "1d1", "1d-1h", "1h1d", "1d1d", "200000d", "106751d24h"} {
		if got, err := Duration(text); err == nil {
			t.Errorf("%q is read as %s", text, got)
		}
	}
}

func TestWindow(t *testing.T) {
	for text, want := range map[string]string{
		"Sat, Sun 2:00 - 4:00":                       "Sat,Sun 02:00-04:00",
		"Monday – Thursday 9:30:15–17:00 utc":        "Mon-Thu 09:30:15-17:00 UTC",
		"1:00-2:00 america/new_york;3:00-4:00 cet":   "01:00-02:00 America/New_York;03:00-04:00 CET",
		"22:00-04:00 Etc/GMT-9; Sat 00:00-24:00 UTC": "22:00-04:00 Etc/GMT-9; Sat 00:00-24:00 UTC",
		"Fri 22:00-04:00 America/Port-au-Prince":     "Fri 22:00-04:00 America/Port-au-Prince",
		"at night":                                   "at night",
	} {
		if got, err := Window(text); err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
	for _, zone := range []string{"Local", "localtime", "posix/Europe/Berlin", "right/UTC", "JST-9", "Europe/Nowhere"} {
		if got, err := Window("22:00-04:00 " + zone); err == nil {
			t.Errorf("%s is read as %q", zone, got)
		}
	}
}
