package pkgmgr

import (
	"testing"
	"time"
)

func TestRefreshes_Due(t *testing.T) {
	start := time.Now()
	working, failing := Refreshes{Succeeded: start}, Refreshes{Failed: start}
	var successes, failures int
	for minute := range 3*24*60 + 1 {
		now := start.Add(time.Duration(minute) * time.Minute)
		if working.Due(now) {
			working.Succeeded = now
			successes++
		}
		if failing.Due(now) {
			failing.Failed = now
			failures++
		}
	}
	if successes != 3 || failures != 72 {
		t.Errorf("three days had %d refreshes and %d retries, want 3 and 72", successes, failures)
	}
}
