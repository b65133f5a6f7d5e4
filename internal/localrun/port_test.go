package localrun

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"
)

func TestReservePort(t *testing.T) {
	t.Parallel()
	kept, err := ReservePort("127.0.0.1")
	noError(t, err)
	addr, err := netip.ParseAddrPort(kept.Name())
	noError(t, err)
	l, err := net.Listen("tcp", kept.Name())
	noError(t, err)
	taken := func() bool {
		f, err := bind(addr)
		if err == nil {
			noError(t, f.Close())
		}
		return errors.Is(err, syscall.EADDRINUSE)
	}
	if !taken() {
		t.Errorf("%s could be reserved again while its member listens", addr)
	}
	noError(t, l.Close())
	if !taken() {
		t.Errorf("%s could be reserved again while its member is down", addr)
	}
	noError(t, kept.Close())
	// Retry, because a process forked by a parallel test briefly holds copies of the sockets.
	tick := time.Tick(10 * time.Millisecond)
	for end := time.Now().Add(time.Minute); taken(); <-tick {
		if time.Now().After(end) {
			t.Fatalf("%s is never free again", addr)
		}
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
