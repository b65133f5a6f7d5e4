package port

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
)

// roster maps member IDs to addresses.
type roster map[string]string

func (r roster) Address(id string) (string, bool) { address, known := r[id]; return address, known }
func (r roster) Leading() bool                    { return true }

// removed is the address that marks a member as removed in a roster.
const removed = "removed"

func (r roster) Admit(id string) error {
	address, known := r[id]
	switch {
	case address == removed:
		return &RemovedError{model.Removal{ID: id, Name: "name of " + id, At: "2026-01-02T03:04:05.6Z"}}
	case !known:
		return errors.New(id + " is not a member")
	}
	return nil
}

// open creates a peer with its own port, and adds it to members if belongs is set.
func open(t *testing.T, ca model.Cluster, members roster, id string, belongs bool) *Calls {
	t.Helper()
	keys, err := pki.OpenKeys(t.TempDir())
	must(t, err)
	self := model.Member{ID: id, Name: "name of " + id}
	must(t, keys.Renew(ca, self, nil, time.Now()))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	if belongs {
		members[id] = l.Addr().String()
	}
	log := slog.New(slog.DiscardHandler)
	p := New(l, keys, log)
	c := NewCalls(p, self, members, nil, log)
	t.Cleanup(func() { p.Close(); c.Close() })
	return c
}

// run starts serving. The roster has no lock, so it must be complete before run is called.
func run(all ...*Calls) {
	for _, c := range all {
		go c.port.Run(c.members.Admit)
		go c.Serve()
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newCA(t *testing.T) (c model.Cluster) {
	t.Helper()
	var err error
	c.CACert, c.CAKey, err = pki.NewCA("test")
	must(t, err)
	return c
}

func TestCall_ErrorsKeepTheirType(t *testing.T) {
	ca, members := newCA(t), roster{}
	a, b := open(t, ca, members, "a", true), open(t, ca, members, "b", true)
	b.Handle("/elsewhere", func(context.Context, string, []byte) (any, error) {
		return nil, &NotLeaderError{Leader: "c", Cause: errors.New("it handed over")}
	})
	b.Handle("/who", func(_ context.Context, peer string, _ []byte) (any, error) { return peer, nil })
	run(a, b)

	var asker string
	if must(t, a.Call(t.Context(), "b", "/who", nil, &asker)); asker != "a" {
		t.Errorf("b identifies a as %q", asker)
	}
	var moved *NotLeaderError
	if err := a.Call(t.Context(), "b", "/elsewhere", nil, nil); !errors.As(err, &moved) || moved.Leader != "c" {
		t.Errorf("got %v, want a NotLeaderError that names c", err)
	}
	b.port.Close()
	var silent *UnreachableError
	if err := a.Call(t.Context(), "b", "/who", nil, nil); !errors.As(err, &silent) || silent.Member != "b" {
		t.Errorf("got %v, want an UnreachableError for b", err)
	}
}

func TestCall_NonMemberPaths(t *testing.T) {
	ca, members := newCA(t), roster{}
	member, newcomer := open(t, ca, members, "member", true), open(t, ca, members, "newcomer", false)
	answer := func(context.Context, string, []byte) (any, error) { return "welcome", nil }
	member.Handle("/closed", answer)
	member.HandleNewcomers("/open", answer)
	var turnedAway atomic.Int32
	newcomer.WhenTurnedAway(func() { turnedAway.Add(1) })
	run(member, newcomer)

	must(t, newcomer.Call(t.Context(), "member", "/open", nil, nil))
	if n := turnedAway.Load(); n != 0 {
		t.Errorf("turned away %d times", n)
	}
	if err := newcomer.Call(t.Context(), "member", "/closed", nil, nil); model.KindOf(err) != model.Forbidden {
		t.Errorf("got %v", err)
	}
	if n := turnedAway.Load(); n != 1 {
		t.Errorf("turned away %d times by the leader", n)
	}

	newcomer.Handle("/hello", answer)
	if err := member.Call(t.Context(), "newcomer", "/hello", nil, nil); err == nil {
		t.Error("calling the newcomer succeeded before Introduce")
	}
	member.Introduce("newcomer", newcomer.port.listener.Addr().String())
	must(t, member.Call(t.Context(), "newcomer", "/hello", nil, nil))
}

// A removed member keeps calling indefinitely. Each call is refused with the reason, but only one line is
// logged.
func TestCall_RemovedMember(t *testing.T) {
	ca, members := newCA(t), roster{}
	member, out := open(t, ca, members, "member", true), open(t, ca, members, "out", false)
	members["out"] = removed
	var log bytes.Buffer
	member.port.refusals.log = slog.New(slog.NewTextHandler(&log, nil))
	member.HandleNewcomers("/open", func(context.Context, string, []byte) (any, error) { return "welcome", nil })
	run(member, out)

	const wantErr = "name of out was removed from the cluster on 2026-01-02T03:04:05Z: to join again it needs an empty data directory and a join token"
	for range 100 {
		if err := out.Call(t.Context(), "member", "/open", nil, nil); model.KindOf(err) != model.Forbidden || err.Error() != wantErr {
			t.Fatalf("got %v", err)
		}
	}
	if n := strings.Count(log.String(), "\n"); n != 1 || !strings.Contains(log.String(), wantErr) {
		t.Errorf("%d lines: %s", n, log.String())
	}
	c, err := out.port.Dial(t.Context(), members["member"], ProtocolRaft, "")
	must(t, err)
	if _, err := c.Read(make([]byte, 1)); err == nil || !strings.Contains(err.Error(), "bad certificate") {
		t.Errorf("the removed member's Raft connection: got %v, want bad certificate", err)
	}
}

// The idle connections present no certificate, and share a member's address.
func TestHandshakes_IdleConnections(t *testing.T) {
	ca, members := newCA(t), roster{}
	a, b := open(t, ca, members, "a", true), open(t, ca, members, "b", true)
	b.Handle("/hello", func(context.Context, string, []byte) (any, error) { return "hello", nil })
	run(a, b)
	for range 300 {
		c, err := net.Dial("tcp", members["b"])
		must(t, err)
		defer c.Close()
	}
	must(t, a.Call(t.Context(), "b", "/hello", nil, nil))
}

// fakeConn is a connection with a chosen remote address.
type fakeConn struct {
	net.Conn
	from   string
	closed bool
}

func (c *fakeConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.from), Port: 1} }
func (c *fakeConn) Close() error         { c.closed = true; return nil }

func TestHandshakes_EvictUnknownFirst(t *testing.T) {
	var h handshakes
	h.end(h.begin(&fakeConn{from: "192.0.2.1"}), true)
	member := &fakeConn{from: "192.0.2.1"}
	h.begin(member)
	for i := range 10 * handshakesAtOnce {
		h.begin(&fakeConn{from: fmt.Sprintf("10.0.%d.%d", i/256, i%256)})
	}
	if len(h.open) != handshakesAtOnce || member.closed {
		t.Errorf("%d handshakes open; the member's was evicted: %v", len(h.open), member.closed)
	}
}

// exhausted is a listener that temporarily fails with EMFILE.
type exhausted struct {
	net.Listener
	left int
}

func (l *exhausted) Accept() (net.Conn, error) {
	if l.left--; l.left < 0 {
		return nil, net.ErrClosed
	}
	return nil, syscall.EMFILE
}

func TestAccept_EMFILELoggedOnce(t *testing.T) {
	c := open(t, newCA(t), roster{}, "a", true)
	var log bytes.Buffer
	c.port.log, c.port.listener = slog.New(slog.NewTextHandler(&log, nil)), &exhausted{c.port.listener, 5}
	c.port.Run(c.members.Admit)
	if n := strings.Count(log.String(), "\n"); n != 1 || !strings.Contains(log.String(), "too many open files") {
		t.Errorf("%d lines: %s", n, log.String())
	}
}

func TestFetch_TruncatedBody(t *testing.T) {
	ca, members := newCA(t), roster{}
	a, b := open(t, ca, members, "a", true), open(t, ca, members, "b", true)
	b.HandleStream("/bytes", func(_ context.Context, request json.RawMessage) (io.ReadCloser, int64, error) {
		return io.NopCloser(strings.NewReader("bytes")), int64(len(request)), nil
	})
	run(a, b)
	for size, whole := range map[int]bool{5: true, 6: false} {
		var got []byte
		body, _, err := a.Fetch(t.Context(), "b", "/bytes", strings.Repeat("x", size-2)) // JSON adds two quotes
		if err == nil {
			got, err = io.ReadAll(body)
			body.Close()
		}
		if (err == nil) != whole || whole && string(got) != "bytes" {
			t.Errorf("declared size %d: got %q, %v", size, got, err)
		}
	}
}
