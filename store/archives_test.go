package store

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/store/fsm"
)

func TestDropArchive_WaitsForCompaction(t *testing.T) {
	s, c := newMember(t), newArchive(fsm.ChunkSize, 1)
	before := filesBelow(t, s.dir)
	s.mustCommit(configAt(1, "n1"), commandAt(2, c.announceCommand()))
	s.mustCommit(c.logs(3)...)
	s.mustCommit(commandAt(4, dropCommand()))
	if err := s.DropArchive(c.Digest); !errors.Is(err, ErrStubbed) {
		t.Fatalf("with a stub in the log: %v", err)
	}
	s.wantArchive(c)
	s.takeLocal(4, 1, "n1")
	if err := s.DropArchive(c.Digest); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Archive(c.Digest); !errors.Is(err, fsm.ErrNotFound) {
		t.Errorf("after it was dropped: %v", err)
	}
	if err := s.DropArchive(c.Digest); err != nil {
		t.Errorf("second drop: %v", err)
	}
	if diff := cmp.Diff(before, filesBelow(t, s.dir)); diff != "" {
		t.Errorf("files: %s", diff)
	}
}

func TestDropArchive_ThenStoreAgain(t *testing.T) {
	s, c := withArchive(t, newArchive(10, 2)), newArchive(fsm.ChunkSize, 1)
	if err := s.upload(c).Keep(); err != nil {
		t.Fatal(err)
	}
	if err := s.DropArchive(c.Digest); err != nil {
		t.Fatal(err)
	}
	if err := s.Log().StoreLogs(c.logs(6)); err != nil {
		t.Fatal(err)
	}
	s.wantArchive(c)
}
