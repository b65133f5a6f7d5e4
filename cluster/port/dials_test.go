package port

import (
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestDials_BackOffAfterDroppedHandshakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d dials
		delay := func(member string, result error) time.Duration {
			began := time.Now()
			d.to(t.Context(), member, func() (net.Conn, error) { return nil, result })
			return time.Since(began)
		}
		dropped, seen := fmt.Errorf("TLS handshake: %w", io.EOF), map[time.Duration]bool{}
		for range 10 {
			delay("busy", dropped)
		}
		for range 10 {
			got := delay("busy", dropped)
			if seen[got] = true; got < longestDialDelay/2 || got > longestDialDelay {
				t.Errorf("waited %s", got)
			}
		}
		if len(seen) == 1 {
			t.Error("the delay has no jitter")
		}
		if got := delay("other", nil); got != 0 {
			t.Errorf("waited %s for another member", got)
		}
		for _, result := range []error{nil, syscall.ECONNREFUSED} {
			delay("busy", dropped)
			delay("busy", result)
			if got := delay("busy", nil); got != 0 {
				t.Errorf("waited %s after the result %v", got, result)
			}
		}
	})
}
