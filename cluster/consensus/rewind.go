package consensus

import (
	"math"

	"github.com/hashicorp/raft"
)

// Raft caches the index and term of its last entry, and does not lower them when a snapshot empties
// the log, or when it cuts a tail and the next write fails. It then refuses every append, and votes
// and stands for election with entries that it does not have.
//
// It has no call to correct them. But it sets them to the last entry of each append, and reads
// nothing from the log if the first entry lies beyond them. So rewind sends it an append of two
// entries, rewindMark and the real end of the log, which rewindable does not store.

// rewindMark is compared by pointer, so no request from the network can contain it.
var rewindMark = &raft.Log{Index: math.MaxUint64, Type: raft.LogNoop}

// rewindable is the log that raft uses.
type rewindable struct{ *raft.LogCache }

// StoreLogs stores entries, except those of a rewind.
func (l rewindable) StoreLogs(logs []*raft.Log) error {
	if len(logs) > 0 && logs[0] == rewindMark {
		return nil
	}
	return l.LogCache.StoreLogs(logs)
}

// rewind tells raft where its log ends.
func (r receiver) rewind(index, term uint64) {
	for {
		address, leader := r.raft.LeaderWithID()
		q := &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader), Addr: []byte(address)},
			Term:      r.raft.CurrentTerm(),
			Entries:   []*raft.Log{rewindMark, {Index: index, Term: term, Type: raft.LogNoop}}}
		a := r.deliver(raft.RPC{Command: q})
		if succeeded(a) || r.raft.CurrentTerm() == q.Term { // otherwise a heartbeat has raised the term: retry
			return
		}
	}
}
