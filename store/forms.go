package store

import (
	"log/slog"
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/raftlog"
)

// walLevel is the protocol level from which every member reads a Raft log in files of its own.
const walLevel = 6

// forms are those that files may have here. The release before can be rolled back to until the level is
// raised, and does not know them all.
type forms struct {
	log  *raftlog.Log
	slog *slog.Logger

	own   bool // those of this release too; only who applies entries looks at it
	moved sync.Once
}

// mayBeOwn reads the level. Records that cannot be read are found out elsewhere.
func (f *forms) mayBeOwn(tx *bolt.Tx) bool {
	cluster, err := fsm.NewView(tx).Cluster()
	f.own = err == nil && cluster.Level >= walLevel
	return f.own
}

// use has the log in files of its own as soon as it may be. Where that fails it is as good where it is.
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
