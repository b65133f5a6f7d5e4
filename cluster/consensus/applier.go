package consensus

import (
	"io"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// applier passes committed entries to the store. When the store stops, leaveRaft shuts Raft down. The applier
// cannot do that itself, because the shutdown waits for the applier's goroutine.
type applier struct {
	store      *store.Store
	answered   func([]fsm.Answer) // called with the results of Apply
	configured func()             // called after a configuration change
}

// Apply implements raft.FSM.
func (f applier) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM. It receives commands and configurations (runFSM in raft's fsm.go).
func (f applier) ApplyBatch(logs []*raft.Log) []any {
	entries, configured := make([]store.Entry, len(logs)), false
	for i, l := range logs {
		entries[i] = store.Entry{Index: l.Index, Term: l.Term}
		if l.Type == raft.LogConfiguration {
			entries[i].Config, configured = l.Data, true
		} else {
			entries[i].Data = l.Data
		}
	}
	answers := f.store.Apply(entries)
	f.answered(answers)
	if configured {
		f.configured()
	}
	out := make([]any, len(logs))
	for i, a := range answers {
		out[i] = a
	}
	return out
}

// Snapshot implements raft.FSM. The store is its own snapshot.
func (f applier) Snapshot() (raft.FSMSnapshot, error) { return f.store.Snapshot() }

// Restore implements raft.FSM. It activates the store generation that received the snapshot.
func (f applier) Restore(r io.ReadCloser) error { return f.store.Restore(r) }
