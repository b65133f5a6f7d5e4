package store

import (
	"log/slog"
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/raftlog"
)

// walLevel is the protocol level from which every member can read the log in package wal's format.
const walLevel = 6

// crcLevel is the protocol level from which every member can read stubs with a CRC.
const crcLevel = 7

// forms tracks which file formats may be used. Until the protocol level is raised, a rollback to a
// release without the new formats is possible.
type forms struct {
	log  *raftlog.Log
	slog *slog.Logger

	own   bool // this release's formats are allowed; used only by the applying goroutine
	moved sync.Once
}

// mayBeOwn updates own from the protocol level. Unreadable records are reported elsewhere.
func (f *forms) mayBeOwn(tx *bolt.Tx) bool {
	cluster, err := fsm.NewView(tx).Cluster()
	f.own = err == nil && cluster.Level >= walLevel
	f.log.UseCRC(err == nil && cluster.Level >= crcLevel)
	return f.own
}

// use moves the log to its own files once that is allowed. On failure the log keeps working where
// it is.
func (f *forms) use() {
	if !f.own {
		return
	}
	f.moved.Do(func() {
		if err := f.log.UseFiles(); err != nil {
			f.slog.Warn("the log of Raft stays in raft.db until the next start, and writes take longer", "error", err)
		}
	})
}
