package throttle

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestWait_SlotsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, began := New(1, time.Second), time.Now()
		wait := func(ctx context.Context, when string, want time.Duration) (free func()) {
			t.Helper()
			if free = one.Wait(ctx); time.Since(began) != want {
				t.Errorf("%s: returned after %s, want %s", when, time.Since(began), want)
			}
			return free
		}
		wait(t.Context(), "a free slot", 0)()
		late := wait(t.Context(), "a freed slot", 0)
		wait(t.Context(), "an expired slot", time.Second)
		late()
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		wait(cancelled, "cancelled", time.Second)()
		wait(t.Context(), "after two calls that must free nothing", 2*time.Second)
	})
}
