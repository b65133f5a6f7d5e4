package consensus

import (
	"context"

	"github.com/hashicorp/raft"
)

// Word is a commit position reported by a leader: the log is committed up to Index, an entry that the leader
// wrote in Term.
type Word struct {
	Leader string // the leader's ID
	Term   uint64 // 0 if unknown
	Index  uint64
}

// learn passes a leader's commit position to the local Raft, and returns a channel that is closed once Raft
// has it. Raft would otherwise learn it with the next entries, or milliseconds later. So learn injects the
// request that the leader would send: an empty append with the commit index.
//
// This is safe by the log matching property: entries with the same index and term are identical on all
// members, as are all earlier entries. A local entry with a different term is stale and about to be replaced,
// so the request is injected only once the terms match.
func learn(ctx context.Context, r *Raft, w Word) <-chan struct{} {
	known := make(chan struct{})
	leader, member := r.Server(w.Leader)
	if w.Term == 0 || !member || w.Leader == r.self.ID {
		return known
	}
	go func() {
		if !awaitEntry(ctx, r, w) {
			return
		}
		answer := make(chan raft.RPCResponse, 1)
		message := raft.RPC{RespChan: answer, Command: &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.ID), Addr: []byte(leader.Address)},
			Term:      w.Term, PrevLogEntry: w.Index, PrevLogTerm: w.Term, LeaderCommitIndex: w.Index}}
		select {
		case r.inbox <- message:
		case <-ctx.Done():
			return
		}
		select {
		case <-answer:
			close(known)
		case <-ctx.Done():
		}
	}()
	return known
}

// awaitEntry waits until the local log has w's entry. It returns false if ctx is done, or if Raft already
// knows that the entry is committed.
func awaitEntry(ctx context.Context, r *Raft, w Word) bool {
	for r.raft.CommitIndex() < w.Index {
		grown := r.Disk.quiet.grown()
		var l raft.Log
		if err := r.logs.GetLog(w.Index, &l); err == nil && l.Term == w.Term {
			return true
		}
		select {
		case <-grown:
		case <-ctx.Done():
			return false
		}
	}
	return false
}

// grown returns a channel that is closed when the local log may have grown.
func (q *quiet) grown() <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.wake
}
