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

// formats tracks which file formats may be used. New formats must wait until the protocol level is raised,
// because until then the cluster can be rolled back to a release that cannot read them.
type formats struct {
	log  *raftlog.Log
	slog *slog.Logger

	allowed bool // this release's formats are allowed; used only by the applying goroutine
	moved   sync.Once
}

// refresh reads the protocol level, and reports whether the new formats are allowed. Unreadable records are
// reported elsewhere.
func (f *formats) refresh(tx *bolt.Tx) bool {
	cluster, err := fsm.NewView(tx).Cluster()
	f.allowed = err == nil && cluster.Level >= walLevel
	f.log.UseCRC(err == nil && cluster.Level >= crcLevel)
	return f.allowed
}

// use moves the log from raft.db to WAL files once that format is allowed. If the move fails, the log keeps
// working in raft.db.
func (f *formats) use() {
	if !f.allowed {
		return
	}
	f.moved.Do(func() {
		if err := f.log.UseFiles(); err != nil {
			f.slog.Warn("could not move the Raft log out of raft.db; writes are slower until the next start", "error", err)
		}
	})
}
