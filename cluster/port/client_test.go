package port

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http/httptrace"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
)

// testTimeout is how long a test waits for a condition.
const testTimeout = 5 * time.Minute

func TestPort_RejectsBadClients(t *testing.T) {
	ca, members := newCA(t), roster{}
	member, other := open(t, ca, members, "member", true), open(t, ca, members, "other", true)
	member.Handle("/ping", func(context.Context, string, []byte) (any, error) { return "pong", nil })
	run(member)
	to, keys := members["member"], other.port.keys
	for range 2 * handshakesAtOnce { // connections that send nothing
		c, err := net.Dial("tcp", to)
		must(t, err)
		defer c.Close()
	}
	stranger := foreignKeys(t)
	for name, client := range map[string]*tls.Config{
		"without a certificate":              {InsecureSkipVerify: true, NextProtos: []string{ProtocolCall}},
		"with another cluster's certificate": {InsecureSkipVerify: true, NextProtos: []string{ProtocolRaft}, Certificates: []tls.Certificate{certificate(t, stranger, "member")}},
		"with the API's certificate":         {InsecureSkipVerify: true, NextProtos: []string{ProtocolCall}, Certificates: []tls.Certificate{certificate(t, keys, "server")}},
		"with an old TLS":                    {InsecureSkipVerify: true, NextProtos: []string{ProtocolCall}, Certificates: []tls.Certificate{certificate(t, keys, "member")}, MaxVersion: tls.VersionTLS12},
		"naming no protocol":                 {InsecureSkipVerify: true, Certificates: []tls.Certificate{certificate(t, keys, "member")}},
		"naming an unknown protocol":         {InsecureSkipVerify: true, Certificates: []tls.Certificate{certificate(t, keys, "member")}, NextProtos: []string{"h2"}},
	} {
		if pingSucceeds(to, client) {
			t.Errorf("a client %s was served", name)
		}
	}
	good := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{ProtocolCall}, Certificates: []tls.Certificate{certificate(t, keys, "member")}}
	for end := time.Now().Add(testTimeout); !pingSucceeds(to, good); {
		if time.Now().After(end) {
			t.Fatal("a good client is not served")
		}
	}
}

// pingSucceeds reports whether a client gets a response to a ping.
func pingSucceeds(to string, conf *tls.Config) bool {
	c, err := tls.Dial("tcp", to, conf)
	if err != nil {
		return false
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(testTimeout))
	io.WriteString(c, "POST /ping HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\nConnection: close\r\n\r\n{}")
	raw, _ := io.ReadAll(c)
	return strings.HasPrefix(string(raw), "HTTP/1.1 200")
}

func foreignKeys(t *testing.T) *pki.Keys {
	t.Helper()
	k, err := pki.OpenKeys(t.TempDir())
	must(t, err)
	cert, key, err := pki.NewCA("another")
	must(t, err)
	must(t, k.Renew(model.Cluster{CACert: cert, CAKey: key}, model.Member{ID: "x", Name: "x"}, nil, time.Now()))
	return k
}

// certificate loads a member's "member" or "server" certificate from disk.
func certificate(t *testing.T, k *pki.Keys, name string) tls.Certificate {
	t.Helper()
	file := filepath.Join(filepath.Dir(k.CAFile()), name)
	c, err := tls.LoadX509KeyPair(file+".pem", file+".key")
	must(t, err)
	return c
}

func TestDial_VerifiesMember(t *testing.T) {
	ca, members := newCA(t), roster{}
	from, to := open(t, ca, members, "from", true), open(t, ca, members, "to", true)
	run(from, to)
	_, err := from.port.Dial(t.Context(), members["to"], ProtocolCall, "another")
	if err == nil || !strings.Contains(err.Error(), "instead of another") {
		t.Errorf("dialing the wrong member ID: got %v", err)
	}
	if _, err := foreignKeys(t).Dial(t.Context(), members["to"], ProtocolCall, "to"); err == nil {
		t.Error("trusted a member of another cluster")
	}
}

func TestCall_PropagatesTrace(t *testing.T) {
	ca, members := newCA(t), roster{}
	member, other := open(t, ca, members, "member", true), open(t, ca, members, "other", true)
	var log bytes.Buffer
	member.log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	member.Handle("/who", func(ctx context.Context, _ string, _ []byte) (any, error) {
		at, some := trace.Of(ctx)
		return map[bool]string{true: at.Trace()}[some], nil
	})
	run(member)
	at := trace.Begin("")
	for want, ctx := range map[string]context.Context{"": t.Context(), at.Trace(): trace.With(t.Context(), at)} {
		var got string
		must(t, other.Call(ctx, "member", "/who", struct{}{}, &got))
		if got != want {
			t.Errorf("got trace %q, want %q", got, want)
		}
	}
	if lines := log.String(); strings.Count(lines, "\n") != 1 || !strings.Contains(lines, "trace="+at.Trace()+" from=other path=/who") {
		t.Errorf("logged: %s", lines)
	}
}

// After a leader change, all waiting writes dial the new leader at once. Their handshakes must not evict each
// other.
func TestCall_ConcurrentDials(t *testing.T) {
	ca, members := newCA(t), roster{}
	member, other := open(t, ca, members, "member", true), open(t, ca, members, "other", true)
	member.Handle("/ping", func(context.Context, string, []byte) (any, error) { return "pong", nil })
	run(member)
	timedOut := regexp.MustCompile(`deadline exceeded|dial tcp .*: i/o timeout`)
	var calls sync.WaitGroup
	for range 4 * handshakesFromOne {
		calls.Go(func() {
			call := func() error { return other.Call(t.Context(), "member", "/ping", struct{}{}, nil) }
			err := call()
			// Retry timeouts, which a slow machine can cause. An evicted handshake fails with a different
			// error.
			for tries := 0; tries < 50 && err != nil && timedOut.MatchString(err.Error()); tries++ {
				err = call()
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	calls.Wait()
}

func TestCall_BatchReusesConnections(t *testing.T) {
	const batch = 100
	ca, members := newCA(t), roster{}
	member, other := open(t, ca, members, "member", true), open(t, ca, members, "other", true)
	arrived, commit := make(chan struct{}, batch), make(chan struct{})
	member.Handle("/write", func(context.Context, string, []byte) (any, error) {
		arrived <- struct{}{}
		<-commit
		return nil, nil
	})
	run(member)
	var dialed atomic.Int64
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) {
		if !c.Reused {
			dialed.Add(1)
		}
	}})
	ended := make(chan error, batch)
	for range 2 {
		for range batch {
			go func() { ended <- other.Call(ctx, "member", "/write", struct{}{}, nil) }()
			select {
			case <-arrived:
			case err := <-ended:
				close(commit)
				t.Fatal(err)
			}
		}
		for range batch {
			commit <- struct{}{}
			must(t, <-ended)
		}
	}
	if n := dialed.Load(); n != batch {
		t.Errorf("two batches of %d calls made %d connections", batch, n)
	}
}
