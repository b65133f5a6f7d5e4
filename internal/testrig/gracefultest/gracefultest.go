// Package gracefultest helps to test a listener handover. It provides a TLS listener, raw clients,
// and the shutdown sequence.
package gracefultest

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

// certificate returns a self-signed certificate for 127.0.0.1, and a pool that trusts it.
func certificate(t testing.TB) (*tls.Config, *x509.CertPool) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	if c, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(c)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}, pool
}

// Site is a listener with its certificate, shared by successive servers.
type Site struct {
	Listener net.Listener
	TLS      *tls.Config // of the server
	trust    *x509.CertPool
}

// New listens until the test ends.
func New(t testing.TB) *Site {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	conf, pool := certificate(t)
	return &Site{Listener: l, TLS: conf, trust: pool}
}

// Run serves in the background, and shuts srv down when the test ends.
func (s *Site) Run(t testing.TB, srv interface {
	Serve() error
	Shutdown(ctx context.Context) error
}) {
	ended := make(chan error, 1)
	go func() { ended <- srv.Serve() }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
		defer cancel()
		if err := errors.Join(srv.Shutdown(ctx), <-ended); err != nil {
			t.Errorf("shut down: %v", err)
		}
	})
}

// Conn is a client connection on which a test writes raw bytes.
type Conn struct {
	*tls.Conn
	In *bufio.Reader
}

// Dial connects and completes the TLS handshake.
func (s *Site) Dial() (*Conn, error) { return s.DialSilent(0) }

// DialSilent is like Dial, but waits for the given duration before it sends the first byte.
func (s *Site) DialSilent(silent time.Duration) (*Conn, error) {
	tcp, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		return nil, err
	}
	time.Sleep(silent)
	c := tls.Client(tcp, &tls.Config{RootCAs: s.trust, ServerName: "127.0.0.1", NextProtos: []string{"h2", "http/1.1"}})
	if err := c.Handshake(); err != nil {
		tcp.Close()
		return nil, err
	}
	c.SetDeadline(time.Now().Add(5 * time.Minute))
	return &Conn{Conn: c, In: bufio.NewReader(c)}, nil
}

// MustDial dials or fails the test. The connection is closed when the test ends.
func (s *Site) MustDial(t testing.TB) *Conn {
	t.Helper()
	c, err := s.Dial()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// Send writes text verbatim.
func (c *Conn) Send(text string) error {
	_, err := io.WriteString(c.Conn, text)
	return err
}

// Receive reads one response and its body.
func (c *Conn) Receive(method string) (*http.Response, []byte, error) {
	r, err := http.ReadResponse(c.In, &http.Request{Method: method})
	if err != nil {
		return nil, nil, err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	return r, body, err
}

// Request returns the text of an HTTP request. more holds the rest of the header, and the body.
func Request(method, path, auth, more string) string {
	return method + " " + path + " HTTP/1.1\r\nHost: t\r\nAuthorization: " + auth + "\r\n" + more
}

// Leave stops a server without losing a request, and returns the connections for the next server.
func Leave(t *testing.T, s interface {
	LameDuck()
	Quiet(ctx context.Context) error
	Park() error
	Leave(ctx context.Context) ([]net.Conn, error)
}) []net.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	s.LameDuck()
	err := errors.Join(s.Quiet(ctx), s.Park())
	left, late := s.Leave(ctx)
	if err := errors.Join(err, late); err != nil {
		t.Errorf("leave: %v", err)
	}
	return left
}

// Caller sends the same request repeatedly, and never retries a failed one. It reconnects only if Fresh is
// set or the server closes the connection.
type Caller struct {
	Site   *Site
	Fresh  bool // makes a new connection each time
	Text   string
	Silent time.Duration // from connecting to the first byte
	Count  atomic.Int64  // responses received
	conn   *Conn
}

// Once sends one request and reads its response.
func (c *Caller) Once() (err error) {
	if c.conn == nil {
		if c.conn, err = c.Site.DialSilent(c.Silent); err != nil {
			return fmt.Errorf("connect: %w", err)
		}
	}
	if err := c.conn.Send(c.Text); err != nil {
		return fmt.Errorf("send request %d: %w", c.Count.Load(), err)
	}
	r, body, err := c.conn.Receive("GET")
	if err != nil {
		return fmt.Errorf("receive answer %d: %w", c.Count.Load(), err)
	}
	if r.StatusCode != 200 {
		return fmt.Errorf("answer %d: %d %s", c.Count.Load(), r.StatusCode, body)
	}
	if r.Close || c.Fresh {
		c.conn.Close()
		c.conn = nil
	}
	c.Count.Add(1)
	return nil
}

// FirstRequest sends a request on an unused connection, and fails the test unless the response is 200.
func (s *Site) FirstRequest(t *testing.T, tcp net.Conn) {
	t.Helper()
	c := tls.Client(tcp, &tls.Config{RootCAs: s.trust, ServerName: "127.0.0.1"})
	if _, err := io.WriteString(c, Request("GET", "/healthz", "", "\r\n")); err != nil {
		t.Fatalf("the handshake: %v", err)
	}
	head := make([]byte, 15)
	if _, err := io.ReadFull(c, head); err != nil || string(head) != "HTTP/1.1 200 OK" {
		t.Errorf("answer %q, %v", head, err)
	}
}
