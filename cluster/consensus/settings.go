package consensus

import (
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Raft's settings. The timeouts are Raft's defaults, except on the leader (heartbeat.go) and in a large
// cluster (patience.go).
const (
	commitTimeout    = 5 * time.Millisecond // a follower learns of a commit within twice this time
	maxAppendEntries = 64                   // also the leader's write batch size
	messageLimit     = 4 << 20              // bytes per append; a single entry may exceed it
	cachedEntries    = 64                   // the number kept in memory, so that a leader need not read chunks back; up to 32 MiB
	snapshotEvery    = 8192                 // entries between snapshots; taking a snapshot copies no data
	trailingEntries  = 4096                 // entries kept after a snapshot, for a member that is briefly down
	rpcTimeout       = 10 * time.Second
	pooledConns      = 3

	// Send one request at a time to each follower, which disables Raft's pipeline. The pipeline deadlocks when
	// a follower responds with a later term while the next request is being sent: pipelineDecode returns, and
	// netPipeline's AppendEntries and decodeResponses wait for it forever. Shutdown then hangs too.
	rpcsInFlight = 1
)

// Engine exposes Raft's runtime state and reloadable settings.
type Engine struct {
	raft  *raft.Raft
	owner interface{ Grace() time.Duration } // the Raft
	mu    sync.Mutex                         // held while settings are changed
}

func (e *Engine) change(some func(*raft.ReloadableConfig)) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	set := e.raft.ReloadableConfig()
	some(&set)
	return e.raft.ReloadConfig(set)
}

// State is this member's log position and view of the leader.
type State struct {
	Term      uint64
	Committed uint64 // this field and the next two are log indexes
	Applied   uint64
	Last      uint64
	Leader    string        // the leader's ID, or ""
	Leads     bool          // this member was elected
	Silent    time.Duration // time since contact with the leader; negative if never, or on the leader
	Members   int
	Voters    int
}

// State returns the local state without blocking.
func (e *Engine) State() State {
	_, leader := e.raft.LeaderWithID()
	s := State{Term: e.raft.CurrentTerm(), Committed: e.raft.CommitIndex(), Applied: e.raft.AppliedIndex(), Last: e.raft.LastIndex(),
		Leader: string(leader), Leads: e.raft.State() == raft.Leader, Silent: -1}
	if at := e.raft.LastContact(); !at.IsZero() && !s.Leads {
		s.Silent = time.Since(at)
	}
	for _, server := range e.raft.GetConfiguration().Configuration().Servers {
		s.Members++
		if server.Suffrage == raft.Voter {
			s.Voters++
		}
	}
	return s
}

// settings returns a member's Raft configuration. ElectAlone explains the extra millisecond.
func settings(id string, log *slog.Logger) *raft.Config {
	r := raft.DefaultConfig()
	r.LocalID = raft.ServerID(id)
	r.LeaderLeaseTimeout = baseLease
	r.HeartbeatTimeout += time.Millisecond
	r.ElectionTimeout += time.Millisecond
	r.CommitTimeout = commitTimeout
	r.MaxAppendEntries = maxAppendEntries
	r.BatchApplyCh = true
	r.SnapshotThreshold = snapshotEvery
	r.TrailingLogs = trailingEntries
	r.NoSnapshotRestoreOnStart = true // the records are the snapshot
	r.ShutdownOnRemove = false        // a removed member keeps running, to report its removal
	r.NoLegacyTelemetry = true
	r.Logger = logger(log)
	return r
}
