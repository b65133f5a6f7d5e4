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
	"github.com/theseusd/theseus/store/wal"
)

var (
	bucketLog    = []byte("log")
	bucketStable = []byte("stable")
	bucketAbout  = []byte("about")
	keyHome      = []byte("generation") // in bucketAbout: the generation that the entries in bucketLog continue
)

// Home is what the log belongs to: the records of one generation, and the archives that
// the payloads of its chunks are in.
type Home interface {
	// Generation is the name of the records that the log drives. It changes when a
	// snapshot is installed.
	Generation() (string, error)
	// PutChunks adds chunks to an archive, durably.
	PutChunks(digest string, chunks []fsm.Chunk) error
	// ReadChunk hands out the payload of a chunk, nil when it is not there. ErrNotFound
	// when there is no such archive.
	ReadChunk(digest string, number uint32, read func(payload []byte) error) error
}

// Log is Raft's log and stable store. The payload of a chunk goes to its
// archive's file, where it is synced before the log says that it is there.
type Log struct {
	db   *boltfile.File
	at   *location
	home Home

	applied  func() fsm.Position // how far the records are
	replaced func(index uint64)  // told of an applied entry that others would replace

	crc atomic.Bool // see UseCRC

	mu sync.Mutex // held while the log changes, and by Hold
}

var (
	_ raft.LogStore          = (*Log)(nil)
	_ raft.MonotonicLogStore = (*Log)(nil)
	_ raft.StableStore       = (*Log)(nil)
)

// Open opens the log in a data directory, and makes it where there is none. One Raft may use
// it at a time.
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

// FirstIndex is the lowest index in the log, 0 when it is empty.
func (l *Log) FirstIndex() (uint64, error) {
	first, _ := l.at.ends()
	return first, nil
}

// LastIndex is the highest index in the log, 0 when it is empty.
func (l *Log) LastIndex() (uint64, error) {
	_, last := l.at.ends()
	return last, nil
}

// IsMonotonic makes Raft empty the log when a snapshot was installed.
func (l *Log) IsMonotonic() bool { return true }

// GetLog reads one entry, with the payload back in it. What is not here, be it
// the entry or the payload, is a bare raft.ErrLogNotFound: Raft compares, and
// then sends a snapshot.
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

// StoreLog is StoreLogs of one.
func (l *Log) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries durably: payloads first, then the entries. It may
// be called again with the same entries.
func (l *Log) StoreLogs(logs []*raft.Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.fitsApplied(logs); err != nil {
		return err
	}
	for digest, chunks := range chunksIn(logs) {
		if err := l.home.PutChunks(hex.EncodeToString(digest[:]), chunks); err != nil {
			return fmt.Errorf("store log entries from %d: %w", logs[0].Index, err)
		}
	}
	home, err := l.home.Generation()
	if err != nil {
		return err
	}
	if err := l.settle(home); err != nil {
		return err
	}
	added := make([]wal.Entry, len(logs))
	stubForm := byte(formStub)
	if l.crc.Load() {
		stubForm = formCRC
	}
	for i, log := range logs {
		added[i] = wal.Entry{Index: log.Index, Data: encodeEntry(log, stubForm)}
	}
	return l.at.entries.Append(added)
}

// settle notes which generation the entries continue, and drops those that
// continue another: Raft empties the log when a snapshot was installed, but a
// crash or an error may have come between.
func (l *Log) settle(home string) error {
	now, err := l.at.entries.Home()
	if err != nil || now == home {
		return err
	}
	return l.empty(home)
}

// empty is called with mu held.
func (l *Log) empty(home string) error {
	if err := l.release(); err != nil {
		return err
	}
	return l.at.entries.Begin(home)
}

// Used reports whether the log ever had an entry: records must be there then.
func (l *Log) Used() (used bool, err error) {
	err = l.at.read(func(in entries) error {
		home, err := in.Home()
		used = home != ""
		return err
	})
	return used, err
}

// DeleteRange removes entries from one index to another, both included. Payloads stay:
// they are the archive's; and so do commands that are retained.
func (l *Log) DeleteRange(from, to uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.keepsApplied(from, to); err != nil {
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

// UseFiles moves the entries into files of their own, where an append is synced once. Earlier
// releases cannot read the log then. It may be called again, and at any time.
func (l *Log) UseFiles() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at.move()
}

// UseCRC selects a cheaper checksum for the chunks of new entries. Releases before protocol level 7
// cannot read those.
func (l *Log) UseCRC(on bool) { l.crc.Store(on) }

// Close closes the log; Raft must be shut down before.
func (l *Log) Close() error {
	return errors.Join(l.at.close(), l.db.Close())
}

// Guard has the log refuse what would replace entries that are applied, and tell
// replaced of it. Without it nothing is known to be applied.
func (l *Log) Guard(applied func() fsm.Position, replaced func(index uint64)) {
	l.applied, l.replaced = applied, replaced
}

// Hold runs f while no entry comes or goes.
func (l *Log) Hold(f func() error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return f()
}
