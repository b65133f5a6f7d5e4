package cluster

import "testing"

// After a member has been silent for busyLimit, its pings get the short timeout.
func TestPing_ShorterTimeoutForSilentMember(t *testing.T) {
	var s silence
	for range 4 {
		s.note("n3", false, pingLimit)
	}
	if got := s.limit("n3", busyLimit); got != busyLimit {
		t.Errorf("after 4 s: %s", got)
	}
	s.note("n3", false, pingLimit)
	if got := s.limit("n3", busyLimit); got != pingLimit {
		t.Errorf("after 5 s: %s", got)
	}
	s.note("n3", true, 0)
	if got := s.limit("n3", busyLimit); got != busyLimit {
		t.Errorf("after an answer: %s", got)
	}
}
