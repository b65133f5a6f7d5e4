package access

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/graceful"
)

func TestThrottle_FailuresExpire(t *testing.T) {
	th := newThrottle()
	now := time.Now()
	wait := func(host string, now time.Time) time.Duration {
		return th.of(graceful.Network(host)).failures.wait(now)
	}
	fail := func(host string) { th.of(graceful.Network(host)).failures.add(now) }
	for range failureBurst {
		if wait := wait("192.0.2.1", now); wait > 0 {
			t.Fatalf("throttled for %s before the limit was reached", wait)
		}
		fail("192.0.2.1")
	}
	if wait("192.0.2.1", now) <= 0 || wait("192.0.2.2", now) > 0 {
		t.Errorf("the wrong address is throttled")
	}
	if wait := wait("192.0.2.1", now.Add(failureForgiven)); wait > 0 {
		t.Errorf("not forgiven: %s", wait)
	}
	fail("2001:db8::1")
	for range failureBurst {
		fail("2001:db8::2")
	}
	if wait("2001:db8::3", now) <= 0 {
		t.Errorf("an IPv6 network counts as many addresses")
	}
	for i := range 3 * networksKept {
		fail(fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255))
	}
	if got := th.networks.Len(); got > networksKept {
		t.Errorf("%d networks are kept", got)
	}
}
