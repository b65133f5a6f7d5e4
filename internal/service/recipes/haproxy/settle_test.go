package haproxy

import (
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// listen opens a socket like HAProxy's, without Go's default of MPTCP.
func listen(t *testing.T, network, address string) net.Listener {
	var plain net.ListenConfig
	plain.SetMultipathTCP(false)
	l, err := plain.Listen(t.Context(), network, address)
	must(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

func binding(lines string) (c config) {
	c.add("file", "listen shop\n bind "+lines)
	return c
}

func TestWhenSettled_DelaysOnlyNewClients(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	for _, c := range []struct{ bind, network, listener, address string }{
		{":80", "tcp4", ":80", "127.0.0.1:80"},
		{":::81 v4v6", "tcp", ":81", "127.0.0.1:81"},
		{"ipv6@:82", "tcp6", ":82", "[::1]:82"},
		{"[0::01]:83", "tcp6", "[::1]:83", "[::1]:83"},
	} {
		l := listen(t, c.network, c.listener)
		client, err := net.Dial("tcp", c.address)
		must(t, err)
		server, err := l.Accept()
		must(t, err)
		held, _, _ := net.SplitHostPort(c.address)
		began := time.Now()
		must(t, binding(c.bind).whenSettled(t.Context(), plainInstance(), []string{held}, func() error {
			_, err := net.DialTimeout("tcp", c.address, 200*time.Millisecond)
			if !os.IsTimeout(err) && time.Since(began) < moveTime {
				t.Errorf("bind %s: a new client got %v, want no answer", c.bind, err)
			}
			client.Write([]byte("x"))
			_, err = server.Read(make([]byte, 1))
			return err
		}))
		_, err = net.Dial("tcp", c.address)
		must(t, err)
	}
}

func TestWhenSettled_Killed(t *testing.T) {
	if os.Getenv("KILLED_DRAIN") != "" {
		kill := func() error { return syscall.Kill(os.Getpid(), syscall.SIGKILL) }
		t.Fatal(binding(":80").whenSettled(t.Context(), plainInstance(), []string{"127.0.0.1"}, kill))
	}
	if !inOwnNetwork(t) {
		return
	}
	listen(t, "tcp4", ":80")
	drain := exec.Command(os.Args[0], "-test.run", t.Name())
	drain.Env = append(os.Environ(), "KILLED_DRAIN=yes")
	if out, err := drain.CombinedOutput(); err == nil || drain.ProcessState.Exited() {
		t.Fatalf("the drain was not killed: %v: %s", err, out)
	}
	_, err := net.Dial("tcp", "127.0.0.1:80") // the kernel tries for two minutes
	must(t, err)
}
