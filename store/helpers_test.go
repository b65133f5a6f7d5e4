package store

import (
	"crypto/sha256"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/internal/storetest"
)

// member is a store in its own directory, closed and checked when the test ends.
type member struct {
	*Store
	t   testing.TB
	dir string
}

func newMember(t testing.TB) *member {
	t.Helper()
	s := &member{t: t, dir: t.TempDir()}
	s.reopen()
	t.Cleanup(func() {
		s.close()
		checkFiles(t, s.dir)
	})
	return s
}

func (s *member) reopen() {
	s.t.Helper()
	s.close()
	opened, err := Open(s.dir, Options{})
	if err != nil {
		s.t.Fatal(err)
	}
	s.Store = opened
}

func (s *member) close() {
	s.t.Helper()
	if s.Store == nil {
		return
	}
	if err := s.Close(); err != nil {
		s.t.Errorf("close: %v", err)
	}
}

// checkFiles checks for leaked or doubly used bbolt pages, and for leftover temporary files.
func checkFiles(t testing.TB, dir string) {
	t.Helper()
	for _, path := range filesBelow(t, dir) {
		if strings.HasSuffix(path, tmpSuffix) {
			t.Errorf("%s is left over", path)
		}
		if strings.HasSuffix(path, ".db") {
			checkBolt(t, filepath.Join(dir, path))
		}
	}
}

func checkBolt(t testing.TB, path string) {
	t.Helper()
	db, err := boltfile.Open(path)
	if err != nil {
		t.Error(err)
		return
	}
	defer db.Close()
	_ = db.View(func(tx *bolt.Tx) error {
		for err := range tx.Check() {
			t.Errorf("%s: %v", path, err)
		}
		return nil
	})
}

func filesBelow(t testing.TB, dir string) []string {
	t.Helper()
	var files []string
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(dir, path)
		files = append(files, rel)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// archive is a test package with helpers for its log entries.
type archive struct{ storetest.Archive }

func newArchive(size int, seed uint64) archive { return archive{storetest.NewArchive(size, seed)} }

// logs returns one Raft entry per chunk, starting at index.
func (c archive) logs(index uint64) []*raft.Log {
	var all []*raft.Log
	for i, chunk := range c.Chunks() {
		all = append(all, &raft.Log{Index: index + uint64(i), Term: 1, Type: raft.LogCommand, Data: fsm.EncodeChunk(chunk)})
	}
	return all
}

// announceCommand returns the command that adds c to the records.
func (c archive) announceCommand() fsm.Command {
	return fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{
		ID: "s", Archive: model.Archive{Digest: c.Digest, Size: int64(len(c.Bytes))}}})
}

func dropCommand() fsm.Command { return fsm.New(fsm.OpStageDrop, fsm.StageRef{ID: "s"}) }

// commit puts entries into the log and applies them, as Raft would.
func (s *member) commit(logs ...*raft.Log) []fsm.Answer {
	s.t.Helper()
	if err := s.Log().StoreLogs(logs); err != nil {
		s.t.Fatal(err)
	}
	var entries []Entry
	for _, l := range logs {
		switch l.Type {
		case raft.LogCommand:
			entries = append(entries, Entry{Index: l.Index, Term: l.Term, Data: l.Data})
		case raft.LogConfiguration:
			entries = append(entries, Entry{Index: l.Index, Term: l.Term, Config: l.Data})
		}
	}
	return s.Apply(entries)
}

// mustCommit is like commit, but fails the test if an entry is rejected.
func (s *member) mustCommit(logs ...*raft.Log) {
	s.t.Helper()
	for _, a := range s.commit(logs...) {
		if a.Err() != nil {
			s.t.Fatalf("entry %d: %v", a.Index, a.Err())
		}
	}
}

func commandAt(index uint64, c fsm.Command) *raft.Log {
	return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: c.Encode()}
}

func configAt(index uint64, servers ...string) *raft.Log {
	return &raft.Log{Index: index, Term: 1, Type: raft.LogConfiguration,
		Data: raft.EncodeConfiguration(configurationOf(servers...))}
}

func configurationOf(servers ...string) raft.Configuration {
	var c raft.Configuration
	for _, id := range servers {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	return c
}

func profile(name string) fsm.Command {
	return fsm.New(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: name}})
}

func (s *member) digest() string {
	s.t.Helper()
	d, err := s.Digest()
	if err != nil {
		s.t.Fatal(err)
	}
	return d
}

func (s *member) hasFile(path ...string) bool {
	_, err := os.Stat(filepath.Join(append([]string{s.dir}, path...)...))
	return err == nil
}

func (s *member) live() string {
	s.t.Helper()
	name, err := s.current.Generation()
	if err != nil {
		s.t.Fatal(err)
	}
	return name
}

func (s *member) wantArchive(c archive) {
	s.t.Helper()
	a, err := s.Archive(c.Digest)
	if err != nil {
		s.t.Fatal(err)
	}
	defer a.Close()
	size, err := a.Size()
	if err != nil || size != int64(len(c.Bytes)) {
		s.t.Fatalf("archive of %d bytes, %v, want %d", size, err, len(c.Bytes))
	}
	got := make([]byte, size)
	if _, err := a.ReadAt(got, 0); err != nil || sha256.Sum256(got) != c.Sum {
		s.t.Fatalf("archive reads back different bytes, %v", err)
	}
}

// batch is how much of an upload is synced at a time.
const batch = 8 * fsm.ChunkSize
