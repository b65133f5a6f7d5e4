package model

import (
	"slices"
	"testing"
	"time"
)

func TestStamp_SortsChronologically(t *testing.T) {
	at := time.Date(2026, 12, 1, 9, 0, 0, 0, time.FixedZone("", 3600))
	var texts []string
	for _, after := range []time.Duration{0, time.Millisecond, 100 * time.Millisecond, time.Second} {
		texts = append(texts, Stamp(at.Add(after)))
	}
	if texts[0] != "2026-12-01T08:00:00.000Z" || !slices.IsSorted(texts) {
		t.Errorf("%q", texts)
	}
}

func TestCounted_UsesSingularForOne(t *testing.T) {
	for n, want := range map[int]string{0: "0 members", 1: "1 member", 3: "3 members"} {
		if got := Counted(n, "member"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
