package haproxy

import (
	"net"
	"os"
	"testing"
	"time"
)

func TestWhenSettled_DelaysOnlyNewClients(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	const address = "127.0.0.1:80"
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var plain net.ListenConfig
	plain.SetMultipathTCP(false)
	l, err := plain.Listen(t.Context(), "tcp4", ":80")
	check(err)
	client, err := net.Dial("tcp", address)
	check(err)
	server, err := l.Accept()
	check(err)
	c, held := config{binds: []bind{{"", "80"}}}, []string{"127.0.0.1"}
	check(c.whenSettled(t.Context(), plainInstance(), held, func() error {
		if _, err := net.DialTimeout("tcp", address, 200*time.Millisecond); !os.IsTimeout(err) {
			t.Errorf("a new client got %v, want no answer", err)
		}
		client.Write([]byte("x"))
		_, err := server.Read(make([]byte, 1))
		return err
	}))
	_, err = net.Dial("tcp", address)
	check(err)

	killed, err := c.listenersFor(held)
	check(err)
	check(killed.delayClients())
	check(c.endSettling(held))
	_, err = net.Dial("tcp", address)
	check(err)
	l.Close()
}
