package store

import (
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// openedBefore opens the log as the release before does.
func (s *member) openedBefore() error {
	s.t.Helper()
	db, err := boltfile.Open(filepath.Join(s.dir, "raft.db"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer db.Close()
	return boltfile.MakeBuckets(db, []byte("log"), []byte("stable"))
}

func TestTheReleaseBeforeReadsTheLogUntilItCannotBeRolledBackTo(t *testing.T) {
	s := newMember(t)
	s.accepted(commandAt(1, profile("a")), founded(fsm.FirstLevel))
	s.accepted(commandAt(3, profile("b")))
	s.reopen()
	s.close()
	if err := s.openedBefore(); err != nil || s.hasFile("raft-wal") {
		t.Errorf("before: %v", err)
	}
}

func TestTheReleaseBeforeNeverTakesTheLogForAnEmptyOne(t *testing.T) {
	s := newMember(t)
	s.accepted(commandAt(1, profile("a")), founded(fsm.Level))
	s.accepted(commandAt(3, profile("b")))
	for range 2 {
		s.close()
		if err := s.openedBefore(); err == nil {
			t.Error("it opens the log")
		}
		s.reopen()
		if first, last := ends(s.Log()); first != 1 || last != 3 {
			t.Errorf("the log is from %d to %d", first, last)
		}
	}
}
