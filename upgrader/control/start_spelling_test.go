package control

import (
	"testing"
	"time"
)

// Members of earlier releases read the stored window, so it must be in a form that they can parse.
func TestParse_NormalizesSpellings(t *testing.T) {
	r, err := ParseStart([]byte(`{"window":"Sat, Sun 2:00 - 4:00 utc","soak":"1d"}`), time.Now())
	if err != nil || r.Options.Window != "Sat,Sun 02:00-04:00 UTC" || r.Options.Soak != 24*time.Hour {
		t.Errorf("%+v, %v", r.Options, err)
	}
}
