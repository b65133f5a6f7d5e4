package proxy

import (
	"net/http"
	"testing"
)

func TestClient_AddressBehindProxies(t *testing.T) {
	trusted, err := Parse([]string{"192.0.2.7", "2001:db8::/64"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, peer string
		header     []string
		want       string
	}{
		{"direct client", "198.51.100.1:9", []string{"203.0.113.1"}, "198.51.100.1:9"},
		{"one proxy", "192.0.2.7:9", []string{"198.51.100.1"}, "198.51.100.1:0"},
		{"invented address", "192.0.2.7:9", []string{"203.0.113.1, 198.51.100.1"}, "198.51.100.1:0"},
		{"two proxies, two headers", "[2001:db8::1]:9", []string{"198.51.100.1:5", "192.0.2.7"}, "198.51.100.1:0"},
		{"mapped peer", "[::ffff:192.0.2.7]:9", []string{"2001:db8:1::1"}, "[2001:db8:1::1]:0"},
		{"no header", "192.0.2.7:9", nil, "192.0.2.7:9"},
		{"no address", "192.0.2.7:9", []string{"203.0.113.1, unknown"}, "192.0.2.7:9"},
	} {
		if got := trusted.Client(&http.Request{RemoteAddr: c.peer, Header: http.Header{"X-Forwarded-For": c.header}}); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestParse_RefusesInvalidNetworks(t *testing.T) {
	for _, text := range []string{"", "proxy.example.com", "192.0.2.7:443", "192.0.2.0/33", "0.0.0.0/0", "::/0"} {
		if _, err := Parse([]string{text}); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
