package store

import (
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// openAsOldRelease opens the log as the previous release does.
func (s *member) openAsOldRelease() error {
	s.t.Helper()
	db, err := boltfile.Open(filepath.Join(s.dir, "raft.db"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer db.Close()
	return boltfile.MakeBuckets(db, []byte("log"), []byte("stable"))
}

// The previous release can read the log for as long as a rollback is possible.
func TestFormats_OldLevelKeepsOldLog(t *testing.T) {
	s := newMember(t)
	s.mustCommit(commandAt(1, profile("a")), clusterInit(fsm.FirstLevel))
	s.mustCommit(commandAt(3, profile("b")))
	s.reopen()
	s.close()
	if err := s.openAsOldRelease(); err != nil || s.hasFile("raft-wal") {
		t.Errorf("the previous release cannot read the log: %v", err)
	}
}

// The previous release must fail on a migrated log, and not treat it as empty.
func TestFormats_OldReleaseFailsOnWAL(t *testing.T) {
	s := newMember(t)
	s.mustCommit(commandAt(1, profile("a")), clusterInit(fsm.Level))
	s.mustCommit(commandAt(3, profile("b")))
	for range 2 {
		s.close()
		if err := s.openAsOldRelease(); err == nil {
			t.Error("the previous release opened the migrated log")
		}
		s.reopen()
		if first, last := ends(s.Log()); first != 1 || last != 3 {
			t.Errorf("the log is from %d to %d", first, last)
		}
	}
}
