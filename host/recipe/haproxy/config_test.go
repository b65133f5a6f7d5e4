package haproxy

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

func TestConfig_SocketAndBinds(t *testing.T) {
	var c config
	c.add("f", "global\n stats socket ipv4@127.0.0.1:9999\n stats socket \"/run/a.sock\" mode 600\npeers p\n bind :10000\n"+
		"frontend f\n # bind :1\n bind 10.0.0.9:80,quic4@:443,/run/x\r\nlisten l\n bind :::8000-8010 v4v6\n")
	want := []bind{{host: "10.0.0.9", port: "80"}, {host: any6, port: "8000"}}
	if c.socket.Value != "/run/a.sock" || !slices.Equal(c.binds, want) {
		t.Errorf("got %+v", c)
	}
	if virtual, peer := c.portAt("10.0.0.9"), c.portAt("10.0.0.2"); virtual != "80" || peer != "8000" {
		t.Errorf("got the ports %s and %s", virtual, peer)
	}
}

func TestKeepalived_Addresses(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"main": "vrrp_instance a {\n unicast_src_ip 10.0.0.1\n unicast_peer {\n @^n1 10.0.0.1\n @^n2 10.0.0.2\n ! 10.0.0.3\n }\n" +
			" virtual_ipaddress\n {\n 10.0.0.9/24 brd 10.0.0.255 # 10.0.0.8\n }\n virtual_routes {\n 10.1.0.0/16 via 10.0.0.254\n }\n}\ninclude *.conf\n",
		"b.conf": "$NET=2001:DB8:\r\n$VIP=${NET}:9\r\nvrrp_instance b {\r\n virtual_ipaddress { ${VIP}/64 }\r\n unicast_peer { lb2.example }\r\n}\r\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	c := vrrpConfig{host: "n1", parameters: map[string]string{}}
	if err := c.read(filepath.Join(dir, "main"), 0); err != nil || !slices.Equal(c.peers.found, []string{"10.0.0.2"}) {
		t.Fatalf("got %+v, %v", c, err)
	}
	in := driver.NewInstance(recipe.Launch{}, func(string) string { return "" }, nil)
	if got, err := c.addresses.choose(in, "VIRTUAL_ADDRESSES", "main"); err != nil || !slices.Equal(got, []string{"10.0.0.9", "2001:db8::9"}) {
		t.Errorf("got %q, %v", got, err)
	}
	if got, err := c.peers.choose(in, "PEERS", "main"); err == nil {
		t.Errorf("got the peers %q, although one is not understood", got)
	}
}

func TestPortAt_AddressFamilies(t *testing.T) {
	for lines, want := range map[string]string{ // the ports for IPv4, and for IPv6
		"*:1\n bind [2001:DB8:0::9]:2": "1,2",
		":::1 v6only\n bind 0.0.0.0:2": "2,1",
		"[::]:1":                       "1,1",
		":1\n bind ipv6@*:2":           "1,2",
		":1":                           "1,",
	} {
		c := binding(lines)
		if got := c.portAt("192.0.2.9") + "," + c.portAt("2001:db8::9"); got != want {
			t.Errorf("bind %q: got the ports %s, want %s", lines, got, want)
		}
	}
}

func binding(lines string) (c config) {
	c.add("file", "listen shop\n bind "+lines)
	return c
}
