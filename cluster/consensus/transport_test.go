package consensus

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestShorten_SizeLimit(t *testing.T) {
	for _, c := range []struct {
		entries, size, sent int
	}{
		{0, 0, 0},
		{maxAppendEntries, 100, maxAppendEntries},
		{maxAppendEntries, messageLimit / 8, 8},
		{3, messageLimit + 1, 1}, // an oversized entry is sent alone
	} {
		q := &raft.AppendEntriesRequest{}
		for i := range c.entries {
			q.Entries = append(q.Entries, &raft.Log{Index: uint64(i), Data: make([]byte, c.size)})
		}
		if shorten(q, messageLimit); len(q.Entries) != c.sent {
			t.Errorf("%d entries of %d bytes: sent %d, want %d", c.entries, c.size, len(q.Entries), c.sent)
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
		"vote": func(trans transport) error {
			return trans.RequestVote("n2", trans.LocalAddr(), &raft.RequestVoteRequest{}, &raft.RequestVoteResponse{})
		},
		"append": func(trans transport) error {
			return trans.AppendEntries("n2", trans.LocalAddr(), appendAfter(1, 1, entries(2, 2, 3)), &raft.AppendEntriesResponse{})
		},
		"pre-vote": func(trans transport) error {
			return trans.RequestPreVote("n2", trans.LocalAddr(), &raft.RequestPreVoteRequest{}, &raft.RequestPreVoteResponse{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			check(t, err)
			peer := restartable{l, make(chan net.Conn, pooledConns+1)}
			trans := transport{raft.NewNetworkTransport(peer, pooledConns, time.Hour, io.Discard), &Raft{Disk: &Disk{quiet: newQuiet(t.Context(), nil)},
				feed: newFeed(func() []raft.Server { return nil })}}
			defer trans.Close()
			var asking sync.WaitGroup
			var held []raft.RPC
			for range pooledConns { // concurrently, to fill the pool
				asking.Go(func() { ask(trans) })
				held = append(held, <-trans.NetworkTransport.Consumer())
			}
			for _, q := range held {
				q.Respond(struct{}{}, nil)
			}
			asking.Wait()
			for range pooledConns {
				check(t, (<-peer.accepted).Close())
			}
			trans.of.Disk.quiet.followers["n2"] = caughtUp{term: 3, end: 1}
			asked := make(chan error, 1)
			go func() { asked <- ask(trans) }()
			select {
			case q := <-trans.NetworkTransport.Consumer():
				q.Respond(struct{}{}, nil)
				check(t, <-asked)
			case err := <-asked:
				t.Errorf("the request never arrived: %v", err)
			}
			if _, trusted := trans.of.Disk.quiet.followers["n2"]; trusted && name == "append" {
				t.Error("the restarted follower is still recorded as caught up")
			}
		})
	}
}
