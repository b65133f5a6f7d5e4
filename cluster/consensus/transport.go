package consensus

import (
	"context"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/cluster/port"
)

// stream is raft's view of the member port (a raft.StreamLayer).
type stream struct{ *Raft }

// Addr is the address that the other members know this one by.
func (s stream) Addr() net.Addr { return address(s.self.Raft) }

// Accept returns the next connection of a member that may speak raft.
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

// Close ends the lane, not the port.
func (s stream) Close() error { return s.port.Raft.Close() }

// Dial connects to the member that the configuration has at an address.
func (s stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(s.life, timeout)
	defer cancel()
	want := ""
	for _, m := range s.Servers() {
		if m.Address == string(to) {
			want = m.ID
		}
	}
	c, err := s.port.Dial(ctx, string(to), port.ProtocolRaft, want)
	if err != nil {
		return nil, err
	}
	return s.outbound.pace(c, string(to)), nil
}

// watched is a connection from a member that may lead.
type watched struct {
	net.Conn
	raft   *Raft
	member string
}

// Read notices that the leader's connection ends: its process may have, too.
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

// transport is raft's, for a member whose log may take nothing for a while (S31).
type transport struct {
	*raft.NetworkTransport
	of *Raft
}

// SetHeartbeatHandler is called once, by raft.
func (t transport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(q raft.RPC) { receiver{t.of}.heartbeat(q, handle) })
}

// AppendEntries sends what a follower does not know yet at once.
func (t transport) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	shorten(q)
	t.of.Disk.quiet.hold(id, q)
	err := pastStale(func() error {
		err := t.appendPacked(id, to, q, a)
		if err != nil {
			t.of.Disk.quiet.unheard(id)
		}
		return err
	})
	if err == nil && a.Success {
		t.of.Disk.quiet.heard(id, q)
	}
	if beats := t.of.followers.note(id, q, a, err); beats != nil {
		t.of.park(id, q.Term, beats)
	}
	return err
}

// shorten leaves out of a request what is too much for one message: raft counts entries, and
// the chunk of an archive has 512 KiB. It goes on after the last entry that is in the request
// (updateLastAppended in its replication.go). The commit index is capped for released followers,
// which do not cap it themselves.
func shorten(q *raft.AppendEntriesRequest) {
	size := 0
	for i, l := range q.Entries {
		if size += len(l.Data); size > messageLimit && i > 0 {
			q.Entries = q.Entries[:i]
			break
		}
	}
	capCommit(q)
}

// RequestPreVote asks nobody while this member could not lead: it would not even
// keep the term that it stands in.
func (t transport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, a *raft.RequestPreVoteResponse) error {
	if failure := t.of.Disk.Failure(); failure != nil {
		return failure
	}
	return pastStale(func() error { return t.NetworkTransport.RequestPreVote(id, to, q, a) })
}

// RequestVote also reaches a member that has restarted since the last request to it.
func (t transport) RequestVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, a *raft.RequestVoteResponse) error {
	return pastStale(func() error { return t.NetworkTransport.RequestVote(id, to, q, a) })
}

// pastStale repeats an idempotent request while it meets connections that the peer has closed. Raft
// never expires a pooled connection, asks for a vote only once in an election, and pauses after each
// failed append while the clients of the restarted member wait.
func pastStale(send func() error) error {
	err := send()
	for range pooledConns {
		if err == nil || !mentions(err, io.EOF, syscall.ECONNRESET, syscall.EPIPE, net.ErrClosed) {
			break
		}
		err = send()
	}
	return err
}
