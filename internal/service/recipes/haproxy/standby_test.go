package haproxy

import (
	"net"
	"net/http"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/service/clientcheck"
	"github.com/theseusd/theseus/internal/testrig/needs"
)

// inOwnNetwork reports whether the test runs in a network with nothing but a loopback device. If not, it runs the test there.
func inOwnNetwork(t *testing.T) bool {
	if os.Getenv("OWN_NETWORK") != "" {
		return true
	}
	needs.Root(t)
	needs.Program(t, "ip")
	const script = `ip link set lo up && echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind && OWN_NETWORK=yes exec "$0" -test.run "^$1$"`
	child := exec.CommandContext(t.Context(), "sh", "-c", script, os.Args[0], t.Name())
	child.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if out, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	return false
}

func TestFrontAttempts_WithoutTheAddress(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	var config net.ListenConfig
	config.SetMultipathTCP(false)
	var socket int
	config.Control = func(_, _ string, c syscall.RawConn) error { return c.Control(func(fd uintptr) { socket = int(fd) }) }
	l, err := config.Listen(t.Context(), "tcp4", "192.0.2.9:80")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var deaf atomic.Bool
	go http.Serve(l, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		if deaf.Load() {
			panic(http.ErrAbortHandler)
		}
	}))
	wantOwnRequest(t, "80", clientcheck.Passed)
	wantOwnRequest(t, "81", clientcheck.Failed)
	deaf.Store(true)
	wantOwnRequest(t, "80", clientcheck.Failed)
	if on, err := unix.GetsockoptInt(socket, unix.SOL_IP, unix.IP_TRANSPARENT); on != 0 || err != nil {
		t.Errorf("the listener stays transparent: %v", err)
	}
}

func wantOwnRequest(t *testing.T, port string, want clientcheck.Result) {
	t.Helper()
	var c config
	c.add("file", "listen shop\n mode http\n bind 192.0.2.9:"+port)
	in := plainInstance()
	attempts := c.frontAttempts(in, c.sections[0], keepalived{addresses: []string{"192.0.2.9"}})
	got := in.RunAttempts(t.Context(), attempts, clientcheck.Selection{})[0]
	if got.Step != "a request through this host" || got.Result != want {
		t.Errorf("got %s (%s), want %s", got, got.Result, want)
	}
}
