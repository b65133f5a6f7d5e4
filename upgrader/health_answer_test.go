package upgrader

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
)

// fakeHealthNode is a working store in a cluster with the given impaired members.
type fakeHealthNode struct{ unable map[string]string }

func (fakeHealthNode) Fault() error                { return nil }
func (fakeHealthNode) Applied() uint64             { return 7 }
func (p fakeHealthNode) Unable() map[string]string { return p.unable }

func (fakeHealthNode) Handle(string, func(context.Context, json.RawMessage) (any, error)) {}

// beats counts the heartbeats.
type beats int

func (b *beats) Beat(time.Duration) { *b++ }

// runLoop starts one iteration of the loop each time the loop is woken.
func runLoop(t *testing.T, l *LoopClock) {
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
	loop := NewLoopClock(heard)
	m := NewHealth(HealthConfig{Self: model.Member{ID: "n1", Name: "n1", Boot: "b"}, Store: fakeHealthNode{}, Cluster: fakeHealthNode{}, Loop: loop, Posted: func(context.Context) error { return nil }})

	brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := m.Health(brief); err == nil || !strings.Contains(err.Error(), "is busy") || strings.Contains(err.Error(), "hangs") {
		t.Errorf("loop before its first pass: %v", err)
	}
	runLoop(t, loop)
	if h, err := m.Health(t.Context()); err != nil || h.Boot != "b" || h.Applied != 7 {
		t.Errorf("responsive loop: %+v, %v", h, err)
	}

	loop.Busy(time.Hour)
	if loop.Stalled() || *heard != 1 {
		t.Errorf("after Busy(1h): stalled = %v, heartbeats = %d", loop.Stalled(), *heard)
	}
	loop.Busy(-2 * SilentLimit)
	if err := m.Able(); err == nil || !strings.Contains(err.Error(), "hangs: restart it") {
		t.Errorf("hung loop: %v", err)
	}
}

func TestHealth_FailsIfHookPendingOrMemberImpaired(t *testing.T) {
	loop := NewLoopClock(nil)
	pending := errors.New("the post hook has not run yet")
	m := NewHealth(HealthConfig{Self: model.Member{ID: "n1"}, Store: fakeHealthNode{}, Cluster: fakeHealthNode{}, Loop: loop, Posted: func(context.Context) error { return pending }})
	runLoop(t, loop)
	if _, err := m.Health(t.Context()); !errors.Is(err, pending) {
		t.Errorf("Health = %v, want the hook error", err)
	}
	m.Cluster = fakeHealthNode{unable: map[string]string{"n1": "cannot write to its log"}}
	if err := m.Able(); err == nil || err.Error() != "it cannot write to its log" {
		t.Errorf("Able = %v", err)
	}
}

func TestLoop_AnswersWithoutPolling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loop, began := NewLoopClock(nil), time.Now()
		runLoop(t, loop)
		for range 3 {
			if !loop.responds(t.Context()) || time.Since(began) != 0 {
				t.Fatalf("no answer, or one after %s", time.Since(began))
			}
		}
	})
}
