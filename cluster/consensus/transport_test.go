package consensus

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestAMessageHasAsManyEntriesAsItHasRoomFor(t *testing.T) {
	for _, c := range []struct {
		entries, size, sent int
	}{
		{0, 0, 0},
		{maxAppendEntries, 100, maxAppendEntries},
		{maxAppendEntries, messageLimit / 8, 8},
		{3, messageLimit + 1, 1}, // or it would never be sent
	} {
		q := &raft.AppendEntriesRequest{}
		for i := range c.entries {
			q.Entries = append(q.Entries, &raft.Log{Index: uint64(i), Data: make([]byte, c.size)})
		}
		if shorten(q); len(q.Entries) != c.sent {
			t.Errorf("of %d entries of %d bytes %d are sent, not %d", c.entries, c.size, len(q.Entries), c.sent)
		}
	}
}

// restartable is a stream layer that can close the connections it has accepted, as a restart does.
type restartable struct {
	net.Listener
	accepted chan net.Conn
}

func (s restartable) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err == nil {
		s.accepted <- c
	}
	return c, err
}

func (restartable) Dial(to raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	return net.Dial("tcp", string(to))
}

func TestTransport_PeerRestarted(t *testing.T) {
	for name, ask := range map[string]func(transport) error{
		"vote": func(lines transport) error {
			return lines.RequestVote("n2", lines.LocalAddr(), &raft.RequestVoteRequest{}, &raft.RequestVoteResponse{})
		},
		"append": func(lines transport) error {
			return lines.AppendEntries("n2", lines.LocalAddr(), appendAfter(1, 1, entries(2, 2, 3)), &raft.AppendEntriesResponse{})
		},
		"pre-vote": func(lines transport) error {
			return lines.RequestPreVote("n2", lines.LocalAddr(), &raft.RequestPreVoteRequest{}, &raft.RequestPreVoteResponse{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			check(t, err)
			peer := restartable{l, make(chan net.Conn, pooledConns+1)}
			lines := transport{raft.NewNetworkTransport(peer, pooledConns, time.Hour, io.Discard), &Raft{Disk: &Disk{quiet: newQuiet(t.Context(), nil)}}}
			defer lines.Close()
			var asking sync.WaitGroup
			var held []raft.RPC
			for range pooledConns { // at once, to fill the pool
				asking.Go(func() { ask(lines) })
				held = append(held, <-lines.NetworkTransport.Consumer())
			}
			for _, q := range held {
				q.Respond(struct{}{}, nil)
			}
			asking.Wait()
			for range pooledConns {
				check(t, (<-peer.accepted).Close())
			}
			lines.of.Disk.quiet.told["n2"] = told{term: 3, end: 1}
			asked := make(chan error, 1)
			go func() { asked <- ask(lines) }()
			select {
			case q := <-lines.NetworkTransport.Consumer():
				q.Respond(struct{}{}, nil)
				check(t, <-asked)
			case err := <-asked:
				t.Errorf("the request never arrived: %v", err)
			}
			if _, trusted := lines.of.Disk.quiet.told["n2"]; trusted && name == "append" {
				t.Error("the restarted follower is still taken to know the commit index")
			}
		})
	}
}
