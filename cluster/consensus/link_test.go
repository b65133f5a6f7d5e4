package consensus

import (
	"bytes"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// slowLink is a raft.StreamLayer whose connections lead to itself. What is written waits in a buffer,
// as in a kernel or a tunnel, and crosses at a rate in bytes a second; at 0 nothing does.
type slowLink struct {
	rate     int64
	outbound links
	accepted chan net.Conn
	closed   chan struct{}
}

func (l *slowLink) Addr() net.Addr { return address("slow") }
func (l *slowLink) Close() error   { close(l.closed); return nil }

func (l *slowLink) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *slowLink) Dial(to raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	sender, near := net.Pipe()
	far, receiver := net.Pipe()
	buffer := make(chan []byte, 256) // of 16 KiB: 4 MiB
	go func() {
		defer close(buffer)
		for {
			b := make([]byte, 16<<10)
			n, err := near.Read(b)
			if err != nil {
				return
			}
			buffer <- b[:n]
		}
	}()
	go func() {
		defer far.Close()
		for b := range buffer {
			if l.rate > 0 {
				time.Sleep(time.Duration(len(b)) * time.Second / time.Duration(l.rate))
				far.Write(b)
			}
		}
	}()
	go io.Copy(near, far)
	l.accepted <- receiver
	return l.outbound.pace(sender, string(to)), nil
}

// overSlowLink returns raft's transport to a follower that accepts everything.
func overSlowLink(t *testing.T, rate int64) *raft.NetworkTransport {
	l := &slowLink{rate: rate, accepted: make(chan net.Conn), closed: make(chan struct{})}
	lines := raft.NewNetworkTransport(l, pooledConns, rpcTimeout, io.Discard)
	t.Cleanup(func() {
		lines.CloseStreams()
		lines.Close()
		time.Sleep(time.Hour) // of the bubble's clock: the buffers drain
	})
	go func() {
		for {
			select {
			case rpc := <-lines.Consumer():
				if rpc.Reader != nil {
					io.Copy(io.Discard, rpc.Reader)
				}
				rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
			case <-l.closed:
				return
			}
		}
	}()
	return lines
}

func fullMessage() *raft.AppendEntriesRequest {
	return appendAfter(2, 1, []*raft.Log{{Index: 3, Term: 3, Data: make([]byte, messageLimit)}})
}

func TestLink_Slow(t *testing.T) {
	for _, rate := range []int64{300_000, 20_000} {
		synctest.Test(t, func(t *testing.T) {
			lines := overSlowLink(t, rate)
			check(t, lines.AppendEntries("n2", "slow", fullMessage(), &raft.AppendEntriesResponse{}))
			q := snapshotAt(5, 3)
			q.Size = 8 << 20
			check(t, lines.InstallSnapshot("n2", "slow", q, &raft.InstallSnapshotResponse{}, bytes.NewReader(make([]byte, q.Size))))
		})
	}
}

func TestLink_DeadEndsWithHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines, began := overSlowLink(t, 0), time.Now()
		go lines.AppendEntries("n2", "slow", appendAfter(0, 0, nil), &raft.AppendEntriesResponse{})
		err := lines.AppendEntries("n2", "slow", fullMessage(), &raft.AppendEntriesResponse{})
		if err == nil || time.Since(began) > rpcTimeout+time.Second {
			t.Errorf("got %v after %s", err, time.Since(began))
		}
	})
}
