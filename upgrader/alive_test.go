package upgrader

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/store/fsm"
)

// fakePulse counts heartbeats.
type fakePulse struct{ beats int }

func (e *fakePulse) Beat(time.Duration)          { e.beats++ }
func (e *fakePulse) Leaving(time.Duration) error { return nil }

// A member with a stalled main loop still serves requests, so requests must not count as heartbeats (S6).
func TestHeartbeat_NotTriggeredByRequests(t *testing.T) {
	u, _ := scheduledFor(t, time.Hour, "")
	e := &fakePulse{}
	u.loop = newLoopClock(e)
	if err := u.Propose(t.Context(), fsm.OpProbe, fsm.Probe{Member: "1"}); err != nil {
		t.Fatal(err)
	}
	if e.beats != 0 || u.Stalled() {
		t.Errorf("a request counted as %d heartbeats; stalled: %v", e.beats, u.Stalled())
	}
	u.loop.Busy(-2 * SilentLimit)
	if e.beats != 1 || !u.Stalled() {
		t.Errorf("the loop sent %d heartbeats, want one; stalled: %v", e.beats, u.Stalled())
	}
	if err := u.Propose(t.Context(), fsm.OpProbe, fsm.Probe{Member: "1"}); err != nil || !u.Stalled() {
		t.Errorf("a request cleared the stall: %v", err)
	}
}
