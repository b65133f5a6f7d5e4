package cluster

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A round in progress may already have read its value, so a new caller must get a later round.
func TestRound_ResultIsFresh(t *testing.T) {
	var now atomic.Int64
	r := roundsOf(func() (int64, error) {
		seen := now.Load()
		for range seen % 8 {
			runtime.Gosched() // let other callers arrive
		}
		return seen, nil
	})
	var all sync.WaitGroup
	for range 16 {
		all.Go(func() {
			for range 500 {
				asked := now.Add(1)
				if seen, err := r.ask(t.Context()); err != nil || seen < asked {
					t.Errorf("asked at %d, got the value from %d (%v)", asked, seen, err)
					return
				}
			}
		})
	}
	all.Wait()
}

func TestRound_SharedByConcurrentCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rounds := 0
		r := roundsOf(func() (int, error) {
			rounds++
			<-time.After(roundMaxWait / 2)
			return rounds, nil
		})
		go r.ask(t.Context())
		synctest.Wait()
		var all sync.WaitGroup
		for range 64 {
			all.Go(func() {
				if n, err := r.ask(t.Context()); n != 2 || err != nil {
					t.Errorf("answered by round %d (%v), not by the second", n, err)
				}
			})
		}
		all.Wait()
	})
}

// A hung round delays the next by at most roundMaxWait. Its own callers wait until their contexts end.
func TestAsk_HungRoundDoesNotBlockNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, rounds := make(chan struct{}), 0
		r := roundsOf(func() (int, error) {
			rounds++
			if rounds == 1 {
				<-silent
			}
			return rounds, nil
		})
		brief, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		first := make(chan error, 1)
		go func() { _, err := r.ask(brief); first <- err }()
		synctest.Wait()
		began := time.Now()
		if n, err := r.ask(t.Context()); n != 2 || err != nil || time.Since(began) != roundMaxWait {
			t.Errorf("answered by round %d (%v) after %s", n, err, time.Since(began))
		}
		if err := <-first; !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the first caller got %v, want a deadline error", err)
		}
		close(silent)
	})
}
