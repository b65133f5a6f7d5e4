package client

import (
	"context"
	"net"
	"net/http"
	"testing"
)

// piped returns a client connected in memory to a handler, for use with synctest's fake clock.
func piped(t *testing.T, member func(net.Conn)) *Client {
	t.Helper()
	c, err := New(Config{Endpoint: "https://n1.invalid:8092"})
	if err != nil {
		t.Fatal(err)
	}
	c.http.Transport.(*http.Transport).DialTLSContext = func(context.Context, string, string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go member(theirs)
		return ours, nil
	}
	return c
}
