package timetext

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestDate_Ends(t *testing.T) {
	now := time.Date(2027, 12, 1, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"2027-12-20":               "2027-12-21T00:00:00+09:00",
		"Dec 20th, 2027":           "2027-12-21T00:00:00+09:00",
		"20/12/2027 utc":           "2027-12-21T00:00:00Z",
		"2027-10-31 Europe/Berlin": "2027-11-01T00:00:00+01:00",
		"2027-12-20 18:00":         "2027-12-20T18:00:00+09:00",
		"2027-12-20 18:00 UTC":     "2027-12-20T18:00:00Z",
		"2027-12-20T18:00:00Z":     "2027-12-20T18:00:00Z",
		"3 days":                   "2027-12-04T21:00:00+09:00",
		"01/02/2028":               "ambiguous",
		"20 Dec":                   "not a date",
		"2027-02-30":               "not a date",
		"2027-12-20 Mars/Base":     "unknown time zone",
	} {
		_, end, err := Date(text, time.FixedZone("", 9*60*60), now)
		if got := fmt.Sprint(end.Format(time.RFC3339), err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func FuzzDate(f *testing.F) {
	f.Add("2027-12-20 18:00 UTC")
	f.Fuzz(func(t *testing.T, text string) {
		if start, end, err := Date(text, time.UTC, time.Now()); err == nil && end.Before(start) {
			t.Errorf("%q ends before it begins", text)
		}
	})
}

func TestDates_OneZone(t *testing.T) {
	for from, until := range map[string]string{"2027-05-01": "2027-05-01 Asia/Tokyo", "2027-05-01 Asia/Tokyo": "2027-05-01"} {
		start, end, err := Dates(from, until, time.UTC, time.Now())
		if err != nil || start.UTC().Hour() != 15 || end.Sub(start) != 24*time.Hour {
			t.Errorf("%s until %s: got %s, %s, %v", from, until, start, end, err)
		}
	}
}
