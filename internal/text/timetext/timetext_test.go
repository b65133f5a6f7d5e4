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
	for _, text := range []string{"", "d", "1", "1M", "1 month", "1 2h", "1,5 days", "1d1w", "1w1w", "99999w", "3 dayz",
		"1d1", "1d-1h", "1h1d", "1d1d", "200000d", "106751d24h"} {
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
		if got, err := NormalWindow(text); err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
	for _, zone := range []string{"Local", "localtime", "posix/Europe/Berlin", "right/UTC", "JST-9", "Europe/Nowhere"} {
		if got, err := NormalWindow("22:00-04:00 " + zone); err == nil {
			t.Errorf("%s is read as %q", zone, got)
		}
	}
}

func TestShortDuration(t *testing.T) {
	for text, want := range map[string]string{
		"1w": "7d", "3 days": "3d", "1day": "1d", " 2 Weeks ": "14d", "1.1w": "7.7d", "-1w2d3h": "-9d3h", "72H": "72h", "500 ms": "500ms",
		"1 week, 2 hours and 5 mins": "7d2h5m", "1h 30m": "1h30m", "90\u00a0seconds": "90s", "1h0m0s": "1h0m0s",
	} {
		if _, err := Duration(text); err != nil || ShortDuration(text) != want {
			t.Errorf("%s: %q, %v; want %q", text, ShortDuration(text), err, want)
		}
	}
}

func TestWindow_Words(t *testing.T) {
	for text, want := range map[string]string{
		"weekdays 2am-5am":                    "Mon-Fri 02:00-05:00",
		"on Weekends, 10:30 P.M. to 4 AM utc": "Sat,Sun 22:30-04:00 UTC",
		"every Tues and Thursdays 2-5pm":      "Tue,Thu 14:00-17:00",
		"every day from 12am-12pm":            "00:00-12:00",
		"Monday to Friday noon-midnight":      "Mon-Fri 12:00-00:00",
		"2nd Tue 22:00-4am America/New_York":  "2nd Tue 22:00-04:00 America/New_York",
		"daily at 2\u202fAM":                  "02:00",
		"13pm-2.30am":                         "13pm-2.30am",
		"10-2am":                              "",
		"9:00-5pm":                            "",
		"2pm-5:00":                            "",
	} {
		if got, err := NormalWindow(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
}
