package raftlog

import (
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

var (
	bucketLog    = []byte("log")
	bucketStable = []byte("stable")
	bucketAbout  = []byte("about")
	keyHome      = []byte("generation") // in bucketAbout: the generation of the entries in bucketLog
)

// Home is the state that the log belongs to: one generation of records, and the packages that hold the
// chunks' payloads.
type Home interface {
	// Generation returns the name of the live generation. It changes when a snapshot is installed.
	Generation() (string, error)
	// PutChunks durably adds chunks to a package.
	PutChunks(digest string, chunks []fsm.Chunk) error
	// ReadChunk passes a chunk's payload to read, or nil if the chunk is missing. It returns ErrNotFound if
	// there is no such package.
	ReadChunk(digest string, number uint32, read func(payload []byte) error) error
}

// Log is Raft's log and stable store. A chunk's payload is synced to its package's file before the entry is
// appended.
type Log struct {
	db   *boltfile.File
	at   *location
	home Home

	applied  func() fsm.Position // the position of the records
	replaced func(index uint64)  // called when a leader tries to replace an applied entry

	crc atomic.Bool // see UseCRC

	mu sync.Mutex // held while the log changes, and by Hold
}

var (
	_ raft.LogStore          = (*Log)(nil)
	_ raft.MonotonicLogStore = (*Log)(nil)
	_ raft.StableStore       = (*Log)(nil)
)

// Open opens or creates the log in a data directory. Only one Raft instance may use it at a time.
func Open(dir string, home Home) (*Log, error) {
	db, err := boltfile.OpenOrCreate(filepath.Join(dir, dbFile))
	if err != nil {
		return nil, err
	}
	l := &Log{db: db, at: &location{db: db, dir: filepath.Join(dir, walDir)}, home: home,
		applied: func() fsm.Position { return fsm.Position{} }, replaced: func(uint64) {}}
	err = boltfile.MakeBuckets(db, bucketStable, bucketAbout, bucketRetained)
	if err == nil {
		err = l.at.open()
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return l, nil
}

// FirstIndex returns the lowest index, or 0 if the log is empty.
func (l *Log) FirstIndex() (uint64, error) {
	first, _ := l.at.ends()
	return first, nil
}

// LastIndex returns the highest index, or 0 if the log is empty.
func (l *Log) LastIndex() (uint64, error) {
	_, last := l.at.ends()
	return last, nil
}

// IsMonotonic returns true, which makes Raft empty the log after it installs a snapshot.
func (l *Log) IsMonotonic() bool { return true }

// GetLog reads one entry and restores its payload. If either is missing, it returns raft.ErrLogNotFound
// unwrapped, because Raft compares the error and then sends a snapshot.
func (l *Log) GetLog(index uint64, out *raft.Log) error {
	s, err := l.entry(index, out)
	if err != nil || s == nil {
		return err
	}
	out.Data, err = l.rehydrate(s)
	if err != nil && err != raft.ErrLogNotFound {
		err = fmt.Errorf("read log entry %d: %w", index, err)
	}
	return err
}

func (l *Log) entry(index uint64, out *raft.Log) (s *stub, err error) {
	err = l.at.read(func(in entries) error {
		s, err = entryIn(in, index, out)
		return err
	})
	return s, err
}

func entryIn(in entries, index uint64, out *raft.Log) (*stub, error) {
	raw, err := in.Get(index)
	if err == nil && raw == nil {
		return nil, raft.ErrLogNotFound
	}
	var s *stub
	if err == nil {
		s, err = decodeEntry(raw, out)
	}
	if err != nil {
		return nil, fmt.Errorf("read log entry %d: %w", index, err)
	}
	return s, nil
}

// StoreLog appends one entry.
func (l *Log) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries durably: payloads first, then the entries. It is idempotent.
func (l *Log) StoreLogs(logs []*raft.Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.checkAppend(logs); err != nil {
		return err
	}
	for digest, chunks := range chunksIn(logs) {
		if err := l.home.PutChunks(hex.EncodeToString(digest[:]), chunks); err != nil {
			return fmt.Errorf("write log entries from %d: %w", logs[0].Index, err)
		}
	}
	home, err := l.home.Generation()
	if err != nil {
		return err
	}
	if err := l.ensureHome(home); err != nil {
		return err
	}
	added := make([]walEntry, len(logs))
	stubForm := byte(formStub)
	if l.crc.Load() {
		stubForm = formCRC
	}
	for i, log := range logs {
		added[i] = walEntry{Index: log.Index, Data: encodeEntry(log, stubForm)}
	}
	return l.at.entries.Append(added)
}

// ensureHome empties the log if it belongs to another generation. Raft empties the log after installing a
// snapshot, but a crash or an error may have prevented that.
func (l *Log) ensureHome(home string) error {
	now, err := l.at.entries.Home()
	if err != nil || now == home {
		return err
	}
	return l.empty(home)
}

// empty removes all entries and sets the generation. The caller holds mu.
func (l *Log) empty(home string) error {
	if err := l.release(); err != nil {
		return err
	}
	return l.at.entries.Begin(home)
}

// Used reports whether the log ever had an entry. If so, the records file must exist too.
func (l *Log) Used() (used bool, err error) {
	err = l.at.read(func(in entries) error {
		home, err := in.Home()
		used = home != ""
		return err
	})
	return used, err
}

// DeleteRange removes the entries in [from, to]. It does not delete retained commands, or chunk payloads,
// which belong to their package.
func (l *Log) DeleteRange(from, to uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.checkDelete(from, to); err != nil {
		return err
	}
	home, err := l.home.Generation()
	if err != nil {
		return err
	}
	through := min(to, l.applied().Index)
	l.at.mu.Lock()
	defer l.at.mu.Unlock()
	if err := l.retain(home, through); err != nil {
		return err
	}
	return l.at.entries.Cut(from, to)
}

// UseFiles moves the entries to wal files, where an append needs only one sync. Earlier releases cannot read
// the log afterwards. It is idempotent, and safe to call at any time.
func (l *Log) UseFiles() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at.move()
}

// UseCRC selects a cheaper checksum for the chunks of new entries. Releases before protocol level 7
// cannot read those.
func (l *Log) UseCRC(on bool) { l.crc.Store(on) }

// Close closes the log. Shut Raft down first.
func (l *Log) Close() error {
	return errors.Join(l.at.close(), l.db.Close())
}

// Guard makes the log refuse to replace applied entries, and call replaced on such an attempt. Until Guard is
// called, no entry counts as applied.
func (l *Log) Guard(applied func() fsm.Position, replaced func(index uint64)) {
	l.applied, l.replaced = applied, replaced
}

// Hold runs f while the log cannot change.
func (l *Log) Hold(f func() error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return f()
}
