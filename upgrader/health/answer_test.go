package health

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

// place is a store that works, in a cluster whose members are unable so.
type place struct{ unable map[string]string }

func (place) Fault() error                { return nil }
func (place) Applied() uint64             { return 7 }
func (p place) Unable() map[string]string { return p.unable }

func (place) Handle(string, func(context.Context, json.RawMessage) (any, error)) {}

// beats counts the heartbeats.
type beats int

func (b *beats) Beat(time.Duration) { *b++ }

// passing has a loop begin another pass whenever it is asked to.
func passing(t *testing.T, l *Loop) {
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

func TestAMemberIsWellWhileItsLoopGoesOn(t *testing.T) {
	heard := new(beats)
	loop := NewLoop(heard)
	m := New(Config{Self: model.Member{ID: "n1", Name: "n1", Boot: "b"}, Store: place{}, Cluster: place{}, Loop: loop, Posted: func(context.Context) error { return nil }})

	brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := m.Health(brief); err == nil || !strings.Contains(err.Error(), "is busy") || strings.Contains(err.Error(), "hangs") {
		t.Errorf("a loop that is yet to make a pass, and may take its time: %v", err)
	}
	passing(t, loop)
	if h, err := m.Health(t.Context()); err != nil || h.Boot != "b" || h.Applied != 7 {
		t.Errorf("a loop that goes on when it is asked: %+v, %v", h, err)
	}

	loop.Busy(time.Hour)
	if loop.Stalled() || *heard != 1 {
		t.Errorf("busy for an hour it is stalled: %v, after %d heartbeats", loop.Stalled(), *heard)
	}
	loop.Busy(-2 * SilentLimit)
	if err := m.Able(); err == nil || !strings.Contains(err.Error(), "hangs: restart it") {
		t.Errorf("a loop that stands still: %v", err)
	}
}

func TestAMemberThatOwesSomethingIsNotWell(t *testing.T) {
	loop := NewLoop(nil)
	owing := errors.New("the post hook has not run yet")
	m := New(Config{Self: model.Member{ID: "n1"}, Store: place{}, Cluster: place{}, Loop: loop, Posted: func(context.Context) error { return owing }})
	passing(t, loop)
	if _, err := m.Health(t.Context()); !errors.Is(err, owing) {
		t.Errorf("it is well: %v", err)
	}
	m.Cluster = place{unable: map[string]string{"n1": "cannot write to its log"}}
	if err := m.Able(); err == nil || err.Error() != "it cannot write to its log" {
		t.Errorf("it is able: %v", err)
	}
}

func TestLoop_AnswersWithoutPolling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loop, began := NewLoop(nil), time.Now()
		passing(t, loop)
		for range 3 {
			if !loop.goesOn(t.Context()) || time.Since(began) != 0 {
				t.Fatalf("no answer, or one after %s", time.Since(began))
			}
		}
	})
}
