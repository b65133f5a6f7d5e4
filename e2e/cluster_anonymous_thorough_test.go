//go:build thorough

package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	// silentFor is how long a silent client waits before sending on a new connection. It is longer than a
	// member's restart.
	silentFor = 1500 * time.Millisecond
	// maxSilent is half the number of anonymous connections that a member accepts from one address. Without
	// this limit, connections would pile up at a slow member, which would then close the oldest.
	maxSilent = descriptors / 16
	// anonymousTimeout is how long a draining member waits for the rest of an anonymous request.
	anonymousTimeout = time.Second
)

// errSlowClient marks a request that a draining member may cut. A busy machine causes such requests.
var errSlowClient = errors.New("the client took too long to send its request")

// silentClients opens up to ten connections a second to each member, and sends a request on each only after
// silentFor. The returned function stops the clients, and returns the number of requests served and the
// failures. A member drains once, so it may cut no more slow clients than are open at one time.
func silentClients(ctx context.Context, c *lab.Cluster) (end func() (served int, lost []error)) {
	over, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	var mu sync.Mutex // guards the variables below
	var served int
	var lost []error
	for _, m := range c.Members {
		clients.Go(func() {
			open := make(chan struct{}, maxSilent)
			cut := 0
			for over.Err() == nil {
				open <- struct{}{}
				clients.Go(func() {
					err := askAfterSilence(ctx, c, m)
					<-open
					mu.Lock()
					defer mu.Unlock()
					if errors.Is(err, errSlowClient) && cut < maxSilent {
						cut++
						return
					}
					if err != nil {
						lost = append(lost, fmt.Errorf("%s: %w", m.Name, err))
						return
					}
					served++
				})
				select {
				case <-over.Done():
				case <-time.After(100 * time.Millisecond):
				}
			}
		})
	}
	return func() (int, []error) {
		stop()
		clients.Wait()
		return served, slices.Clip(lost)
	}
}

func askAfterSilence(ctx context.Context, c *lab.Cluster, m *lab.Member) error {
	tcp, err := (&net.Dialer{}).DialContext(ctx, "tcp", m.API)
	if err != nil {
		return err
	}
	defer tcp.Close()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(silentFor):
	}
	host, _, err := net.SplitHostPort(m.API)
	if err != nil {
		return err
	}
	conn := tls.Client(tcp, &tls.Config{RootCAs: c.CA, ServerName: host})
	began := time.Now()
	if err := conn.HandshakeContext(ctx); err != nil {
		return fmt.Errorf("handshake: %w", err)
	}
	_, err = io.WriteString(conn, "GET /healthz HTTP/1.1\r\nHost: silent\r\nConnection: close\r\n\r\n")
	slow := time.Since(began) >= anonymousTimeout
	head := make([]byte, len("HTTP/1.1 200 OK"))
	if err == nil {
		_, err = io.ReadFull(conn, head)
	}
	switch {
	case err != nil && slow:
		return errSlowClient
	case err != nil:
		return fmt.Errorf("request: %w", err)
	case string(head) != "HTTP/1.1 200 OK":
		return fmt.Errorf("it was answered %q", head)
	}
	return nil
}

// The new binary serves connections on which nothing was sent yet, and unauthenticated clients do not delay
// the upgrade.
func TestUpgrade_NotDelayedByAnonymousClients(t *testing.T) {
	t.Parallel()
	c := newCluster(t, withFewDescriptors)
	ctx := testContext(t)
	checkConnectionFlood(t, c)
	drip(ctx, c)
	end := silentClients(ctx, c)

	s := upgraded(t, c, v110, `{"probation":"1s","ignore":["limits"]}`)
	if s.Status != "finished" || !s.Completed {
		t.Errorf("the upgrade ended %+v", s)
	}
	drainsWereShort(t, s)

	served, lost := end()
	if len(lost) > 0 || served == 0 {
		t.Errorf("%d were served, %d were not: %v", served, len(lost), lost)
	}
}
