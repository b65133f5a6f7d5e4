package consensus

import (
	"context"
	"io"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/cluster/port"
)

// stream is raft's view of the member port (a raft.StreamLayer).
type stream struct{ *Raft }

// Addr returns this member's advertised address.
func (s stream) Addr() net.Addr { return address(s.self.Raft) }

// Accept returns the next connection from a member that AdmitRaft allows.
func (s stream) Accept() (net.Conn, error) {
	for {
		c, err := s.port.Raft.Accept()
		if err != nil {
			return nil, err
		}
		if member := c.(*port.Conn).Member; s.AdmitRaft(member) == nil {
			return watched{s.inbound.add(c, member), s.Raft, member}, nil
		}
		c.Close()
	}
}

// Close closes Raft's listener and leaves the member port open.
func (s stream) Close() error { return s.port.Raft.Close() }

// Dial connects to the member that the configuration has at an address.
func (s stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(s.lifetime, timeout)
	defer cancel()
	want := ""
	for _, m := range s.Servers() {
		if m.Address == string(to) {
			want = m.ID
		}
	}
	if count, observer := s.feed.countObservers(raft.ServerID(want)); observer && count > unpacedObservers {
		defer s.feed.dials.Wait(ctx)()
	}
	c, err := s.port.Dial(ctx, string(to), port.ProtocolRaft, want)
	if err != nil {
		return nil, err
	}
	return s.outbound.pace(c, string(to)), nil
}

// watched is an inbound connection that is monitored for progress and for loss of the leader.
type watched struct {
	net.Conn
	raft   *Raft
	member string
}

// Read triggers a leader check if the leader's connection fails, as its process may have exited.
func (w watched) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	w.raft.stall.read(n)
	if err != nil {
		if leader, _ := w.raft.Leader(); leader == w.member {
			w.raft.Contact.Suspect()
		}
	}
	return n, err
}

type address string

func (a address) Network() string { return "tcp" }
func (a address) String() string  { return string(a) }

// transport wraps Raft's transport. It delays redundant appends, limits their size, retries on stale
// connections, and handles a temporarily unwritable log (S31).
type transport struct {
	*raft.NetworkTransport
	of *Raft
}

// SetHeartbeatHandler is called once, by raft. It installs the receiver in place of Raft's handler.
func (t transport) SetHeartbeatHandler(func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(receiver{t.of}.heartbeat)
}

// AppendEntries sends new entries and commits immediately, and delays redundant appends.
func (t transport) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	shorten(q, messageLimit)
	t.of.Disk.quiet.hold(id, q)
	err := retryStale(func() error {
		err := t.send(id, to, q, a)
		if err != nil {
			t.of.Disk.quiet.forget(id)
			t.of.followers.suspect(id)
		}
		return err
	})
	if err == nil && a.Success {
		t.of.Disk.quiet.confirm(id, q)
	}
	if beats := t.of.followers.note(id, q, a, err); beats != nil {
		t.of.park(id, q.Term, beats)
	}
	return err
}

// shorten truncates a request to limit bytes. Raft limits only the number of entries, and a package chunk is
// 512 KiB. Raft continues after the last entry sent (updateLastAppended in its replication.go). The commit
// index is capped as the follower will cap it, because the feed records it as what that follower knows.
func shorten(q *raft.AppendEntriesRequest, limit int) {
	size := 0
	for i, l := range q.Entries {
		if size += entrySize(l); size > limit && i > 0 {
			q.Entries = slices.Clone(q.Entries[:i]) // frees the rest while the request waits
			break
		}
	}
	capCommit(q)
}

// RequestPreVote fails while the log is unwritable, because this member could not even save its new term.
func (t transport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, a *raft.RequestPreVoteResponse) error {
	if failure := t.of.Disk.Failure(); failure != nil {
		return failure
	}
	return retryStale(func() error { return t.NetworkTransport.RequestPreVote(id, to, q, a) })
}

// RequestVote retries on stale connections, to reach a member that has restarted.
func (t transport) RequestVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, a *raft.RequestVoteResponse) error {
	return retryStale(func() error { return t.NetworkTransport.RequestVote(id, to, q, a) })
}

// retryStale retries an idempotent request on pooled connections that the peer has closed. Raft never expires
// those connections, and a failure is costly: Raft asks for a vote only once per election, and pauses after
// each failed append, which delays the restarted member's clients.
func retryStale(send func() error) error {
	err := send()
	for range pooledConns {
		if err == nil || !mentions(err, io.EOF, syscall.ECONNRESET, syscall.EPIPE, net.ErrClosed) {
			break
		}
		err = send()
	}
	return err
}
