package client

import (
	"bufio"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// A member waits up to 45 s for one slow host before it describes a service. The answer then names that host.
func TestRead_WaitsForSlowServices(t *testing.T) {
	for path, answered := range map[string]bool{"services": true, Path("services", "etcd"): true, "info": false} {
		synctest.Test(t, func(t *testing.T) {
			c := piped(t, func(conn net.Conn) {
				defer conn.Close()
				if _, err := http.ReadRequest(bufio.NewReader(conn)); err != nil {
					t.Error(err)
				}
				select {
				case <-time.After(45 * time.Second):
					io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n[]")
				case <-t.Context().Done():
				}
			})
			defer c.Close()
			var raw json.RawMessage
			if _, err := c.Read(t.Context(), path, nil, &raw); answered != (err == nil) {
				t.Errorf("%s: got the error %v, want an answer: %t", path, err, answered)
			}
		})
	}
}
