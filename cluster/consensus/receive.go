package consensus

import (
	"io"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

// receiver passes the requests of other members to raft, one at a time. It corrects appends and
// snapshots where raft's follower departs from the protocol: doc.go lists the cases.
type receiver struct{ *Raft }

// Consumer returns the channel from which Raft reads requests. The receiver and learn write to it.
func (t transport) Consumer() <-chan raft.RPC { return t.of.inbox }

// run passes requests to Raft until Raft has shut down.
func (r receiver) run(from <-chan raft.RPC) {
	if !r.awaitStart() {
		return
	}
	for {
		select {
		case rpc := <-from:
			rpc.RespChan <- r.handle(rpc) // buffered by the transport
		case q := <-r.answered:
			r.deliver(raft.RPC{Command: q})
		case <-r.ended:
			return
		}
	}
}

// awaitStart waits until Raft has started, and reports whether it has.
func (r receiver) awaitStart() bool {
	select {
	case <-r.started:
		return true
	case <-r.ended:
		return false
	}
}

func (r receiver) handle(rpc raft.RPC) raft.RPCResponse {
	switch q := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		if err := r.unpack(q); err != nil {
			return raft.RPCResponse{Error: err}
		}
		return r.appendEntries(q)
	case *raft.InstallSnapshotRequest:
		return r.installSnapshot(q, rpc.Reader)
	}
	return r.deliver(rpc)
}

// heartbeat answers a heartbeat. Raft's own handler is not used, because it changes the term and the state beside
// the main loop: a leader that it has deposed appends one more write, with its successor's term.
//
// A heartbeat of a follower's own term changes neither, so it is answered at once, even while the main loop waits for
// the disk. The main loop gets it later, to restart the election timer.
func (r receiver) heartbeat(rpc raft.RPC) {
	if !r.awaitStart() {
		return
	}
	q := rpc.Command.(*raft.AppendEntriesRequest)
	r.Contact.heard()
	r.stall.heartbeat(q.Term)
	if r.raft.State() != raft.Follower || r.raft.CurrentTerm() != q.Term {
		rpc.RespChan <- r.deliver(rpc)
		return
	}
	select {
	case r.answered <- q:
	default: // an earlier one still waits
	}
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: q.Term, LastLog: r.raft.LastIndex(), Success: true}, nil)
}

// deliver gives raft a request and waits for the response.
func (r receiver) deliver(rpc raft.RPC) raft.RPCResponse {
	response := make(chan raft.RPCResponse, 1)
	rpc.RespChan = response
	select {
	case r.inbox <- rpc:
	case <-r.ended:
	}
	select {
	case a := <-response:
		return a
	case <-r.ended:
		return raft.RPCResponse{Error: raft.ErrRaftShutdown}
	}
}

// succeeded reports whether raft has accepted an append or a snapshot.
func succeeded(a raft.RPCResponse) bool {
	switch response := a.Response.(type) {
	case *raft.AppendEntriesResponse:
		return response.Success
	case *raft.InstallSnapshotResponse:
		return response.Success
	}
	return false
}

func (r receiver) appendEntries(q *raft.AppendEntriesRequest) raft.RPCResponse {
	r.Contact.recordTermStart(q.Term)
	capCommit(q)
	before, failures := r.logEnd(), r.Disk.failedAppends.Load()
	a := r.deliver(raft.RPC{Command: r.pastSnapshot(q)})
	if succeeded(a) {
		r.stall.accepted()
		return a
	}
	if end := r.logEnd(); end < before { // raft cut a conflicting tail, and then a write failed
		term, _ := termAt(q, end)
		r.rewind(end, term)
	}
	r.refused(q.Term)
	if r.Disk.failedAppends.Load() != failures {
		// Return an error, which makes the leader repeat the request. If the request were only refused, the
		// leader would step back through its log entry by entry, and finally send a snapshot.
		a.Error = r.Disk.Failure()
	}
	return a
}

// refused records that Raft refused a request. It ignores requests from a deposed leader, and does nothing
// while this member is waiting to be added.
func (r receiver) refused(term uint64) {
	if term == r.raft.CurrentTerm() && !r.Disk.Voteless() {
		r.stall.refused(term)
	}
}

// logEnd returns the last index on disk, which can differ from Raft's LastIndex.
func (r receiver) logEnd() uint64 {
	last, _ := r.logs.LastIndex() // kept in memory: it cannot fail
	return last
}

// capCommit limits a request's commit index to the last entry that the request covers. Raft's follower
// commits up to the end of its own log, which may be an uncommitted tail.
func capCommit(q *raft.AppendEntriesRequest) {
	q.LeaderCommitIndex = min(q.LeaderCommitIndex, lastOf(q))
}

// lastOf returns the index up to which a follower matches the leader after accepting q.
func lastOf(q *raft.AppendEntriesRequest) uint64 { return q.PrevLogEntry + uint64(len(q.Entries)) }

// termAt returns the term that a request gives for an index.
func termAt(q *raft.AppendEntriesRequest, index uint64) (term uint64, named bool) {
	switch {
	case index < q.PrevLogEntry || index > lastOf(q):
		return 0, false
	case index == q.PrevLogEntry:
		return q.PrevLogTerm, true
	}
	return q.Entries[index-q.PrevLogEntry-1].Term, true
}

// pastSnapshot handles a request that starts before the first entry of the local log. If the request agrees
// with the local snapshot, it returns the part after the snapshot. Raft would refuse the whole request,
// because it looks for the previous entry only in the log.
func (r receiver) pastSnapshot(q *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	if first, err := r.logs.FirstIndex(); err != nil || first != 0 && first <= q.PrevLogEntry {
		return q
	}
	stats := r.raft.Stats()
	index, _ := strconv.ParseUint(stats["last_snapshot_index"], 10, 64) // both are formatted by Raft, so they parse
	term, _ := strconv.ParseUint(stats["last_snapshot_term"], 10, 64)
	if theirs, named := termAt(q, index); !named || theirs != term {
		return q
	}
	rest := *q
	rest.Entries = q.Entries[index-q.PrevLogEntry:]
	rest.PrevLogEntry, rest.PrevLogTerm = 0, 0 // makes Raft skip the check of the previous entry
	return &rest
}

func (r receiver) installSnapshot(q *raft.InstallSnapshotRequest, content io.Reader) raft.RPCResponse {
	r.Contact.recordTermStart(q.Term)
	content = stallReader{content, func() { r.inbound.close(string(q.ID)) }}
	if r.holds(q) {
		_, err := io.Copy(io.Discard, content)
		return raft.RPCResponse{Error: err, Response: &raft.InstallSnapshotResponse{Term: q.Term, Success: err == nil}}
	}
	a := r.deliver(raft.RPC{Command: q, Reader: content})
	if succeeded(a) {
		r.rewind(q.LastLogIndex, q.LastLogTerm)
		r.signalResize()
	} else {
		r.refused(q.Term)
	}
	return a
}

// holds reports whether the log already has a snapshot's last entry, which makes the snapshot redundant.
// Installing the snapshot would delete later entries that a commit may depend on.
func (r receiver) holds(q *raft.InstallSnapshotRequest) bool {
	return succeeded(r.deliver(raft.RPC{Command: r.pastSnapshot(&raft.AppendEntriesRequest{RPCHeader: q.RPCHeader, Term: q.Term,
		PrevLogEntry: q.LastLogIndex, PrevLogTerm: q.LastLogTerm, LeaderCommitIndex: q.LastLogIndex})}))
}

// stallReader calls abort when a Read gets nothing for rpcTimeout. Raft reads a snapshot in its main loop,
// without a deadline, so a frozen sender would otherwise keep this member from voting for a successor.
type stallReader struct {
	io.Reader
	abort func()
}

func (s stallReader) Read(p []byte) (int, error) {
	defer time.AfterFunc(rpcTimeout, s.abort).Stop()
	return s.Reader.Read(p)
}
