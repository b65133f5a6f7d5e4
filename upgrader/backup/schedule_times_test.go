package backup

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

func TestNormalize_ScheduleSpellings(t *testing.T) {
	for at, want := range map[string]string{
		"weekdays 2am": "Mon-Fri 02:00 UTC", "noon": "12:00 UTC",
		"2:30": "02:30 UTC", " 23:00  utc": "23:00 UTC", "Saturday, Sunday 2:30 europe/berlin": "Sat,Sun 02:30 Europe/Berlin", "Mon - Fri 00:00": "Mon-Fri 00:00 UTC",
	} {
		if got, err := NormalizeSchedule(model.BackupSchedule{At: at, Keep: 1}); err != nil || got.At != want {
			t.Errorf("%q: got %q, %v; want %q", at, got.At, err, want)
		}
	}
	if got, err := NormalizeSchedule(model.BackupSchedule{Every: "1 week", Keep: 1}); err != nil || got.Every != "7d" {
		t.Errorf("a week is stored as %q, %v", got.Every, err)
	}
	for bad, want := range map[model.BackupSchedule]string{
		{Keep: 1}: "exactly one", {Every: "1h", At: "02:00", Keep: 1}: "exactly one",
		{Every: "1h"}: "keep", {Every: "1h", Keep: 1001}: "keep",
		{Every: "6", Keep: 1}: "every", {Every: "0s", Keep: 1}: "every", {Every: "-1h", Keep: 1}: "every", {Every: "1.5s", Keep: 1}: "every", {Every: "367d", Keep: 1}: "every",
		{At: "24:00", Keep: 1}: "HH:MM", {At: "02:00-04:00", Keep: 1}: "HH:MM", {At: "02:00; 14:00", Keep: 1}: "HH:MM", {At: "weekly 02:00", Keep: 1}: "HH:MM", {At: "dusk", Keep: 1}: "HH:MM",
		{At: "02:00 Mars/Olympus", Keep: 1}: "time zone", {At: "02:00 Local", Keep: 1}: "time zone",
	} {
		if _, err := NormalizeSchedule(bad); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want an error about %s", bad, err, want)
		}
	}
}

func TestAfter_TimeOfDay(t *testing.T) {
	for _, c := range []struct{ at, last, want string }{
		{"02:30 UTC", "2026-03-02T02:29:59Z", "2026-03-02T02:30:00Z"},
		{"02:30 UTC", "2026-03-02T02:30:00Z", "2026-03-03T02:30:00Z"},
		{"21:00 UTC", "2026-03-02T21:00:01Z", "2026-03-03T21:00:00Z"},
		{"23:30 UTC", "2026-03-03T00:10:00Z", "2026-03-03T23:30:00Z"},
		{"Mon-Fri 02:30 UTC", "2026-03-06T02:30:00Z", "2026-03-09T02:30:00Z"},
		{"02:30 Europe/Berlin", "2026-03-28T01:30:00Z", "2026-03-29T01:00:00Z"}, // daylight saving time skips this time of day
		{"02:30 Europe/Berlin", "2026-10-25T00:30:00Z", "2026-10-26T01:30:00Z"}, // this time of day occurs twice
	} {
		got, err := after(model.BackupSchedule{At: c.at}, time.Time{}, timetext.Stored(c.last))
		if err != nil || !got.Equal(timetext.Stored(c.want)) {
			t.Errorf("%s after %s: got %s, %v; want %s", c.at, c.last, got.UTC(), err, c.want)
		}
	}
}

func FuzzNormalize(f *testing.F) {
	f.Add("", "Mon-Fri 2:30 europe/berlin")
	f.Add("1d12h", "")
	f.Fuzz(func(t *testing.T, every, at string) {
		s, err := NormalizeSchedule(model.BackupSchedule{Every: every, At: at, Keep: 1})
		if err != nil {
			return
		}
		now := timetext.Stored("2026-03-28T01:30:00Z")
		if next, err := after(s, now, now); err != nil || !next.After(now) {
			t.Errorf("%+v: next at %s, %v", s, next, err)
		}
	})
}
