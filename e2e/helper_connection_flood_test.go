package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	crowdAddress = "127.0.0.77"
	descriptors  = 256
	// longDrain is far longer than a normal drain, and far shorter than the drain timeout of ten seconds.
	longDrain = 6 * time.Second
)

func withFewDescriptors(p *lab.Plan) {
	p.Prepare = func(m *lab.Member) error {
		m.Under = []string{"prlimit", "--nofile=" + strconv.Itoa(descriptors), "--"}
		return nil
	}
}

// hostile describes an unauthenticated client that holds a connection: it sends a prefix, with or without
// TLS, and then occasional bytes.
type hostile struct {
	bare  bool // no TLS
	first string
	drips bool
}

var (
	silent    = hostile{bare: true}
	handshake = hostile{bare: true, first: "\x16\x03\x01\x02\x00\x01"} // half of a ClientHello
	header    = hostile{first: "GET /healthz HTTP/1.1\r\nX-Long: ", drips: true}
	body      = hostile{first: "POST /api/v3/system/consensus/enroll HTTP/1.1\r\nHost: x\r\nContent-Length: 60000\r\n\r\n", drips: true}
)

// hold connects to m, and holds the connection until m closes it or ctx ends.
func (h hostile) hold(ctx context.Context, c *lab.Cluster, m *lab.Member, begun func()) {
	defer begun()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(crowdAddress)}}
	conn, err := d.DialContext(ctx, "tcp", m.API)
	if err != nil {
		return // the member is restarting
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if !h.bare {
		conn = tls.Client(conn, &tls.Config{RootCAs: c.CA, ServerName: strings.Split(m.API, ":")[0]}) // the first write does the handshake
	}
	io.WriteString(conn, h.first)
	begun()
	pace := time.NewTicker(200 * time.Millisecond)
	defer pace.Stop()
	for h.drips {
		if _, err := io.WriteString(conn, "x"); err != nil {
			return
		}
		<-pace.C
	}
	io.Copy(io.Discard, conn)
}

// checkConnectionFlood opens more connections than the leader has file descriptors, and checks that an
// operator is still served, from the same address and from another.
func checkConnectionFlood(t *testing.T, c *lab.Cluster) {
	ctx, disperse := context.WithCancel(testContext(t))
	defer disperse()
	m := leaderOf(t, c, c.Members[0])
	begun := make(chan bool)
	for i := range descriptors + 120 {
		h := body
		if i%4 == 0 {
			h = []hostile{silent, handshake, header}[i/4%3]
		}
		go h.hold(ctx, c, m, sync.OnceFunc(func() { begun <- true }))
		<-begun
	}
	p, _ := m.Daemon()
	open := must[[]string](t)(filepath.Glob(filepath.Join("/proc", strconv.Itoa(p.PID), "fd", "*")))
	if len(open) == 0 || len(open) > descriptors*3/4 {
		t.Errorf("a crowd has the member hold %d of %d descriptors", len(open), descriptors)
	}
	for i, from := range []string{"", crowdAddress, "", crowdAddress} {
		conn, err := lab.DialFrom(ctx, from, m.API, c.CA)
		if err != nil {
			t.Fatalf("an operator from %q cannot connect: %v", from, err)
		}
		defer conn.Close()
		r := lab.Text("POST", "/api/v3/profiles", c.Auth, fmt.Sprintf(`{"Name":"crowd-%d"}`, i))
		if a, err := conn.Do(ctx, r); err != nil || a.Status != 201 {
			t.Errorf("an operator from %q: %v, %v", from, a.Unexpected(), err)
		}
	}
	log := string(must[[]byte](t)(os.ReadFile(m.Log())))
	if n := strings.Count(log, "because there were too many"); n < 1 || n > 10 {
		t.Errorf("the log has %d lines about the crowd", n)
	}
}

// drip keeps five unauthenticated clients per member sending requests that never end. At any time, one
// request is only seconds old.
func drip(ctx context.Context, c *lab.Cluster) {
	for _, m := range c.Members {
		for i := range 5 {
			go func() {
				for wait := time.Duration(i) * 2 * time.Second; ctx.Err() == nil; wait = 50 * time.Millisecond {
					select {
					case <-time.After(wait):
					case <-ctx.Done():
					}
					body.hold(ctx, c, m, func() {})
				}
			}()
		}
	}
}

// drainsWereShort checks each member's drain time in the transcript.
func drainsWereShort(t *testing.T, s lab.Status) {
	began, drains := map[string]time.Time{}, 0
	for _, line := range s.Transcript {
		at, what, _ := strings.Cut(line, " ")
		when, err := time.Parse(time.RFC3339Nano, at)
		check(t, err)
		name, step, _ := strings.Cut(what, ": ")
		switch {
		case step == "draining":
			began[name] = when
		case strings.HasPrefix(step, "restarting"):
			drains++
			if took := when.Sub(began[name]); took > longDrain {
				t.Errorf("%s was draining for %s", name, took)
			}
		}
	}
	if drains < 3 {
		t.Errorf("%d drains are in the transcript", drains)
	}
}
