package timetext

import (
	"strings"
	"testing"
	"time"
)

func TestNext_Monthly(t *testing.T) {
	for _, c := range []struct{ window, from, want string }{
		{"daily 2:00-5:00", "2027-01-01 06:00:00", "2027-01-02 02:00:00"},
		{"2nd Tue 02:00-05:00", "2027-01-01 00:00:00", "2027-01-12 02:00:00"},
		{"2nd Tuesday 02:00-05:00", "2027-08-10 05:00:00", "2027-09-14 02:00:00"},
		{"last Sat 22:00-04:00", "2027-07-01 00:00:00", "2027-07-31 22:00:00"},
		{"last Sat 22:00-04:00", "2027-08-01 03:00:00", "2027-08-01 03:00:00"},
		{"last Sun 02:00-03:00 Europe/Berlin", "2027-03-01 00:00:00", "2027-04-25 00:00:00"}, // March has no such hour
	} {
		text, _ := NormalWindow(c.window)
		w, err := ParseWindow(text)
		from, _ := time.Parse(time.DateTime, c.from)
		if got := w.Next(from).UTC().Format(time.DateTime); got != c.want || IsMonthly(text) == strings.HasPrefix(c.window, "daily") {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
	for _, days := range []string{"5th Tue", "2nd", "last Sat,Sun", "daily Tue", "2nd daily"} {
		text, _ := NormalWindow(days + " 02:00-05:00")
		if _, err := ParseWindow(text); err == nil {
			t.Errorf("%s was accepted", days)
		}
	}
}
