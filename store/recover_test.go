package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// disableGuard lets the log replace applied entries, as earlier builds did; see raftlog.ErrReplaced.
func (s *member) disableGuard() {
	s.Log().Guard(func() fsm.Position { return fsm.Position{} }, func(uint64) {})
}

func TestOpen_RejectsLogGap(t *testing.T) {
	s := newMember(t)
	s.mustCommit(configAt(1, "n1"), commandAt(2, profile("a")))
	s.disableGuard()
	if err := s.Log().StoreLogs([]*raft.Log{{Index: 3}, {Index: 4}, {Index: 5}}); err != nil {
		t.Fatal(err)
	}
	if err := s.Log().DeleteRange(1, 4); err != nil {
		t.Fatal(err)
	}
	s.close()
	if _, err := Open(s.dir, Options{}); err == nil || !strings.Contains(err.Error(), "begins at entry 5") {
		t.Errorf("got %v", err)
	}
}

func TestOpen_DiscardsLogOnTermMismatch(t *testing.T) {
	s := newMember(t)
	s.mustCommit(configAt(1, "n1"), commandAt(2, profile("a")))
	s.disableGuard()
	if err := s.Log().StoreLogs([]*raft.Log{{Index: 2, Term: 7}, {Index: 3, Term: 7}}); err != nil {
		t.Fatal(err)
	}
	s.reopen()
	if last, _ := s.Log().LastIndex(); last != 0 {
		t.Errorf("the log ends at %d", last)
	}
	s.want(2, "a")
}

func TestOpen_MissingRecords(t *testing.T) {
	s := newMember(t)
	s.mustCommit(configAt(1, "n1"), commandAt(2, profile("a")))
	s.close()
	if err := os.RemoveAll(filepath.Join(s.dir, "state")); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(s.dir, Options{}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

// The log is unreadable if, for example, an older version is started by hand on a newer version's log.
func TestOpen_KeepsUnreadableLog(t *testing.T) {
	s := newMember(t)
	s.mustCommit(configAt(1, "n1"), commandAt(2, profile("a")))
	if err := s.Log().StoreLog(commandAt(3, profile("not applied yet"))); err != nil {
		t.Fatal(err)
	}
	s.close()
	change := func(change func(log *bolt.Bucket) error) {
		t.Helper()
		db, err := boltfile.Open(filepath.Join(s.dir, "raft.db"))
		if err == nil {
			err = errors.Join(db.Update(func(tx *bolt.Tx) error { return change(tx.Bucket([]byte("log"))) }), db.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	version := func(version byte) func(*bolt.Bucket) error {
		return func(log *bolt.Bucket) error {
			key := binary.BigEndian.AppendUint64(nil, 2)
			entry := bytes.Clone(log.Get(key))
			entry[0] = version
			return log.Put(key, entry)
		}
	}
	change(version(2))
	if _, err := Open(s.dir, Options{}); err == nil || !strings.Contains(err.Error(), "unknown entry version 2") {
		t.Errorf("Open: got %v, want an error about the version", err)
	}
	change(version(1))
	s.reopen()
	if last, _ := s.Log().LastIndex(); last != 3 {
		t.Errorf("the log ends at %d", last)
	}
}

func TestOpen_RemovesOrphanArchives(t *testing.T) {
	s, known, stubbed, orphan := newMember(t), newArchive(100, 1), newArchive(100, 2), newArchive(100, 3)
	s.mustCommit(configAt(1, "n1"), commandAt(2, known.announceCommand()))
	if err := errors.Join(s.upload(known).Keep(), s.upload(orphan).Keep(), s.Log().StoreLogs(stubbed.logs(3))); err != nil {
		t.Fatal(err)
	}
	s.reopen()
	s.wantArchive(known)
	s.wantArchive(stubbed)
	if _, err := s.Archive(orphan.Digest); !errors.Is(err, fsm.ErrNotFound) {
		t.Errorf("orphan: %v", err)
	}
}

// A member that was down during an unstage frees the disk space too.
func TestOpen_CompactsDroppedArchive(t *testing.T) {
	s, c := newMember(t), newArchive(fsm.ChunkSize, 1)
	s.mustCommit(configAt(1, "n1"), commandAt(2, c.announceCommand()))
	s.mustCommit(c.logs(3)...)
	s.mustCommit(commandAt(4, dropCommand()))
	if err := s.Log().StoreLog(commandAt(5, profile("not applied yet"))); err != nil {
		t.Fatal(err)
	}
	s.reopen()
	first, _ := s.Log().FirstIndex()
	last, _ := s.Log().LastIndex()
	if first != 5 || last != 5 {
		t.Errorf("the log is from %d to %d", first, last)
	}
	for _, path := range filesBelow(t, s.dir) {
		if strings.Contains(path, c.Digest) {
			t.Errorf("%s is still there", path)
		}
	}
}
