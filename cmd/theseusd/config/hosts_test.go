package config

import (
	"net"
	"slices"
	"testing"
)

// No certificate can be made with such a name, and the member would wait for one for ever.
func TestHosts_WithoutNonASCIIName(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	hosts := Config{Name: "zürich-1", Advertise: "n1.example"}.Hosts(l)
	if slices.Contains(hosts, "zürich-1") || !slices.Contains(hosts, "n1.example") {
		t.Errorf("%q", hosts)
	}
}
