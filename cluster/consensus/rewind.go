package consensus

import (
	"math"

	"github.com/hashicorp/raft"
)

// Raft caches the index and term of its last entry. It does not lower them when a snapshot empties the log,
// or when it truncates the log's tail and the next write fails. Raft then refuses every append, and votes and
// stands for election based on entries that it does not have.
//
// Raft has no API to correct the cached values. But it sets them from the last entry of each append, and does
// not read the log if the append's first entry has a higher index. So rewind sends Raft an append with two
// entries: rewindMark and the real end of the log. rewindable stores neither.

// rewindMark is compared by pointer, so no request from the network can contain it.
var rewindMark = &raft.Log{Index: math.MaxUint64, Type: raft.LogNoop}

// rewindable is the log that raft uses.
type rewindable struct{ *chunkLog }

// StoreLogs stores entries, except those of a rewind.
func (l rewindable) StoreLogs(logs []*raft.Log) error {
	if len(logs) > 0 && logs[0] == rewindMark {
		return nil
	}
	return l.chunkLog.StoreLogs(logs)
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
		if succeeded(a) || r.raft.CurrentTerm() == q.Term { // if Raft refused the request, a heartbeat has raised the term: retry
			return
		}
	}
}
