package upgrader

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// impaired is a cluster with the given impaired members.
type impaired struct {
	nodetest.NoCluster
	unable map[string]string
}

func (c impaired) Unable() map[string]string { return c.unable }

// beats counts the heartbeats.
type beats int

func (b *beats) Beat(time.Duration) { *b++ }

// runLoop starts one iteration of the loop each time the loop is woken.
func runLoop(t *testing.T, l *loopClock) {
	go func() {
		for {
			select {
			case <-t.Context().Done():
				return
			case <-l.Woken():
				l.Pass()
			}
		}
	}()
}

func TestHealth_FollowsMainLoop(t *testing.T) {
	heard := new(beats)
	m := newFleet(t, "", "n1").members["n1"].up
	m.Self.Boot = "b"
	loop := m.loop
	loop.listener = heard

	brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := m.health(brief); err == nil || !strings.Contains(err.Error(), "is busy") || strings.Contains(err.Error(), "hangs") {
		t.Errorf("loop before its first pass: %v", err)
	}
	runLoop(t, loop)
	if h, err := m.health(t.Context()); err != nil || h.Boot != "b" || h.Applied != m.Store.Applied() {
		t.Errorf("responsive loop: %+v, %v", h, err)
	}

	loop.Busy(time.Hour)
	if loop.Stalled() || *heard != 1 {
		t.Errorf("after Busy(1h): stalled = %v, heartbeats = %d", loop.Stalled(), *heard)
	}
	loop.Busy(-2 * SilentLimit)
	if err := m.able(); err == nil || !strings.Contains(err.Error(), "hangs: restart it") {
		t.Errorf("hung loop: %v", err)
	}
}

func TestHealth_FailsIfMemberImpaired(t *testing.T) {
	m := newFleet(t, "", "n1").members["n1"].up
	m.Cluster = impaired{unable: map[string]string{"n1": "cannot write to its log"}}
	if err := m.able(); err == nil || err.Error() != "it cannot write to its log" {
		t.Errorf("Able = %v", err)
	}
}

func TestLoop_AnswersWithoutPolling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loop, began := newLoopClock(nil), time.Now()
		runLoop(t, loop)
		for range 3 {
			if !loop.responds(t.Context()) || time.Since(began) != 0 {
				t.Fatalf("no answer, or one after %s", time.Since(began))
			}
		}
	})
}
