package haproxy

import (
	"net"
	"testing"
	"time"
)

func TestServes_PeerThatHangs(t *testing.T) {
	peer, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	host, port, _ := net.SplitHostPort(peer.Addr().String())
	c := config{binds: []bind{{host: host, port: port}}}
	if err := c.serves(t.Context(), nil, host, time.Second); err == nil {
		t.Error("a peer that never accepts is said to serve")
	}
	go func() {
		for conn, err := peer.Accept(); err == nil; conn, err = peer.Accept() {
			conn.Close()
		}
	}()
	if err := c.serves(t.Context(), nil, host, time.Minute); err != nil {
		t.Errorf("a peer that closes the connection: %v", err)
	}
}

func TestHasUnchecked(t *testing.T) {
	for status, want := range map[string]bool{"INI": true, "* INI": true, "L7OK": false, "* L4CON": false, "": false} {
		if got := hasUnchecked("# pxname,svname,check_status,\nINI,FRONTEND,,\ndb,n1," + status + ",\n\n"); got != want {
			t.Errorf("%q: got %t", status, got)
		}
	}
}
