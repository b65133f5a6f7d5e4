package consensus

import (
	"context"

	"github.com/hashicorp/raft"
)

// Word is what a leader has said to this member: in its term, the log is committed up to an
// entry that it has written in that term.
type Word struct {
	Leader string // its id
	Term   uint64 // 0: it did not say; one of an earlier build
	Index  uint64
}

// learn has raft here know what a leader has said, and closes its answer when it does. Raft
// tells a follower only with the next entries, or milliseconds later. So it is handed the
// message that the leader would send it: no entries, and up to where the log is committed.
//
// An entry of the same index and term is the same on all members, and so are all before it
// (the log matching property). One that is here with another term is a leftover that the leader
// is about to replace: raft compares the terms, and is not asked before it can say yes.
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

// awaitEntry reports whether the entry that a leader has spoken of is here, and raft does not know
// yet that it is committed.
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

// grown is closed when the log here may have grown.
func (q *quiet) grown() <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.news
}
