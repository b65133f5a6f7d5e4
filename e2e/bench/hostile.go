package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
)

const (
	hostileClients = 2000
	hostilePause   = time.Second // after a member has closed a connection, and between two bytes
	settling       = 3 * time.Second
	enrolPath      = "/api/v3/system/consensus/enroll" // needs no login
)

// hostile compares two rolling upgrades: an undisturbed one, and one during which unauthenticated clients
// hold connections open.
func hostile(ctx context.Context, b *bench) error {
	var calm, disturb []rolloutResult
	for range rollRounds {
		one, err := b.rollOnce(ctx, members, func(context.Context, *lab.Cluster) {})
		if err != nil {
			return err
		}
		other, err := b.rollOnce(ctx, members, startHostileClients)
		if err != nil {
			return err
		}
		calm, disturb = append(calm, one), append(disturb, other)
	}
	worst := func(r rolloutResult) float64 { return millis(slices.Max(r.out)) }
	failed := 0
	for _, r := range disturb {
		failed += r.failed
	}
	t := table{title: fmt.Sprintf("the same upgrade with %d unauthenticated connections, medians of %d", hostileClients, rollRounds)}
	t.add("longest out of service, baseline", "%.0f ms", median(calm, worst))
	t.add("longest out of service, with those connections", "%.0f ms", median(disturb, worst))
	t.aim("  ratio to the baseline", "%.2f", median(disturb, worst)/median(calm, worst), 1.5)
	t.aim("writes that failed", "%.0f", float64(failed), 0)
	t.print(b)
	return nil
}

// startHostileClients connects the hostile clients to all members, and waits for them to settle.
func startHostileClients(ctx context.Context, c *lab.Cluster) {
	var first sync.WaitGroup
	for i := range hostileClients {
		first.Add(1)
		connected := sync.OnceFunc(first.Done)
		go func() {
			for ctx.Err() == nil {
				disturb(ctx, c, i, connected)
				sleep.For(ctx, hostilePause)
			}
			connected()
		}()
	}
	first.Wait()
	sleep.For(ctx, settling)
}

// disturb holds one connection until the member closes it. There are four kinds of client: silent on the Raft
// port, silent on the API port, silent after the TLS handshake, and sending a request slowly.
func disturb(ctx context.Context, c *lab.Cluster, i int, connected func()) {
	m := c.Members[i/4%len(c.Members)]
	address := m.API
	if i%4 == 0 {
		address = m.Raft
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	connected()
	if err != nil {
		return // the member is restarting
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if i%4 > 1 {
		secured := tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) // the response is discarded
		if secured.HandshakeContext(ctx) != nil {
			return
		}
		conn = secured
	}
	if i%4 == 3 {
		go sendSlowly(ctx, conn)
	}
	io.Copy(io.Discard, conn) // until the member closes it
}

// sendSlowly sends the body of an enrolment request one byte at a time.
func sendSlowly(ctx context.Context, to io.Writer) {
	_, err := fmt.Fprintf(to, "POST %s HTTP/1.1\r\nHost: hostile\r\nContent-Type: application/json\r\nContent-Length: 1000\r\n\r\n", enrolPath)
	for err == nil && ctx.Err() == nil {
		sleep.For(ctx, hostilePause)
		_, err = io.WriteString(to, " ")
	}
}
