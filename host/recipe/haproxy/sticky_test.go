package haproxy

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

func TestFrontAttempts_Sticky(t *testing.T) {
	const db = "backend db\n stick-table type ip size 1\n stick on dst\n server a a:3306\n"
	const front = "frontend f\n bind :3307\n "
	for text, tried := range map[string]bool{
		"listen f\n bind :3307\n stick-table type ip size 1\n stick on dst":              false,
		"listen f\n bind :3307\n stick store-request src table mesh/db":                  false,
		"listen f\n bind :3307\n mode http\n stick store-response res.cook(id)":          false,
		"listen f\n bind :3307\n mode http\n http-response set-map(m) %[src] %s":         false,
		"defaults\n default-server observe layer7\nlisten f\n bind :3307":                false,
		db + front + "default_backend db":                                                false,
		db + front + "use_backend db if { src 10.0.0.0/8 }":                              false,
		db + front + "use_backend %[dst_port,map(ports)]":                                false,
		db + "defaults\n default_backend db\n" + front:                                   false,
		db + front + "tcp-request connection track-sc0 src table db":                     false,
		"listen in\n bind abns@in\n stick on dst\nlisten f\n bind :5\n server s abns@in": false,
		"listen in\n bind :6\n stick on dst\nlisten f\n bind :5\n server s 127.0.0.1:6":  false,

		db + "backend web\n server a a:1\n" + front + "default_backend web":               true,
		db + front + "stick-table type ip size 1m\n tcp-request connection track-sc0 src": true,
		db + "listen f\n bind :3307\n stick match dst table db":                           true,
		"listen f\n bind :3307\n # stick on dst":                                          true,
	} {
		var c config
		c.add("file", text)
		attempts := c.frontAttempts(plainInstance(), c.sections[len(c.sections)-1], keepalived{})
		attempts = append(attempts, c.virtualAttempts(plainInstance(), []string{"192.0.2.1"})...)
		for _, a := range attempts {
			if untried := a.Try == nil && a.Result == manifest.CheckUntried; untried == tried {
				t.Errorf("%q: %s: tried is %t, want %t", text, a.Name(), !untried, tried)
			}
		}
	}
}

func TestHarmlessPages(t *testing.T) {
	var c config
	c.add("file", "listen shop\n bind :80\n stick on dst\nlisten blog\n bind :81")
	env := map[string]string{"CLIENT_URLS": "http://localhost/cart http://localhost:81/"}
	got := c.harmlessPages(driver.NewInstance(recipe.Launch{}, func(name string) string { return env[name] }, nil))
	if len(got) != 2 || got[0].Try != nil || !strings.Contains(got[0].Detail, "'stick on dst'") || got[1].Try == nil {
		t.Errorf("got %+v, want only the second page to be tried", got)
	}
}

func TestServes_SparesStickyListener(t *testing.T) {
	const address = "127.0.61.26"
	listener, err := net.Listen("tcp", address+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	var c config
	c.add("file", "listen db\n bind "+listener.Addr().String()+"\n stick on dst")
	if err := c.serves(t.Context(), plainInstance(), address, time.Minute); err != nil {
		t.Error(err)
	}
	own, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	first, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if first.RemoteAddr().String() != own.LocalAddr().String() {
		t.Error("the listener got a connection")
	}
}
