package main

import (
	"net"
	"testing"
)

func TestAdvertise_RecordedOrGuessed(t *testing.T) {
	here := []net.Addr{&net.IPNet{IP: net.ParseIP("127.0.0.1")}, &net.IPNet{IP: net.ParseIP("192.0.2.7")}, &net.IPNet{IP: net.ParseIP("198.51.100.7")}}
	for _, c := range []struct{ recorded, guess, want string }{
		{"", "192.0.2.7", "192.0.2.7"},
		{"192.0.2.7", "192.0.2.7", "192.0.2.7"},
		{"198.51.100.7", "192.0.2.7", "198.51.100.7"},     // the default route has changed
		{"203.0.113.9", "192.0.2.7", "192.0.2.7"},         // the machine has moved
		{"203.0.113.9", "127.0.0.1", "203.0.113.9"},       // it has no network yet
		{"127.0.0.1", "192.0.2.7", "192.0.2.7"},           // no network at the first start
		{"n1.example.com", "192.0.2.7", "n1.example.com"}, // set by an operator
	} {
		if got := chooseHost(c.recorded, c.guess, here); got != c.want {
			t.Errorf("recorded %q, guessed %q: got %q, want %q", c.recorded, c.guess, got, c.want)
		}
	}
}
