package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/store/boltfile"
)

// Entries stay in a bucket until every member can read wal files, and are then moved to those files once. A
// single transaction in raft.db makes the switch, and a copy left by a crash is removed. The bucket is
// replaced by a plain value, so that an earlier release started by hand fails instead of seeing an empty log.
const (
	dbFile = "raft.db"
	walDir = "raft-wal"
)

// SizeOf returns the size in bytes of the log in a data directory, without reading it.
func SizeOf(dir string) (size int64, err error) {
	segments, err := os.ReadDir(filepath.Join(dir, walDir))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return 0, err
	}
	files := []string{filepath.Join(dir, dbFile)}
	for _, s := range segments {
		files = append(files, filepath.Join(dir, walDir, s.Name()))
	}
	for _, path := range files {
		info, err := os.Stat(path)
		if err != nil && (path == filepath.Join(dir, dbFile) || !errors.Is(err, os.ErrNotExist)) { // a segment may just have been removed
			return 0, err
		}
		if err == nil {
			size += info.Size()
		}
	}
	return size, nil
}

func moved(tx *bolt.Tx) bool {
	key, value := tx.Cursor().Seek(bucketLog)
	return bytes.Equal(key, bucketLog) && value != nil // a bucket has a nil value
}

// location tracks which storage holds the entries.
type location struct {
	db  *boltfile.File
	dir string // the wal directory

	// mu is write-locked while entries move to the wal or to the retained bucket, and read-locked by readers.
	mu      sync.RWMutex
	entries entries
	files   *wal // nil until the move; then the same value as the field entries
}

func (l *location) open() (err error) {
	files := false
	err = l.db.View(func(tx *bolt.Tx) error {
		files = moved(tx)
		return nil
	})
	if err != nil {
		return err
	}
	if !files {
		l.entries, err = openBucket(l.db)
		return err
	}
	if l.files, err = openWAL(l.dir); err == nil {
		l.entries = l.files
	}
	return err
}

// read calls f with the current storage, and blocks any move of entries until f returns.
func (l *location) read(f func(entries) error) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return f(l.entries)
}

func (l *location) ends() (first, last uint64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.entries.Ends()
}

func (l *location) close() error {
	if l.files == nil {
		return nil
	}
	return l.files.Close()
}

// move migrates the entries to wal files. The log must not change meanwhile.
func (l *location) move() error {
	if l.files != nil {
		return nil
	}
	files, err := l.copy()
	if err != nil {
		return fmt.Errorf("move the log to %s: %w", l.dir, err)
	}
	err = l.db.Update(func(tx *bolt.Tx) error {
		if err := tx.DeleteBucket(bucketLog); err != nil {
			return err
		}
		return tx.Cursor().Bucket().Put(bucketLog, []byte(walDir))
	})
	if err != nil {
		return errors.Join(fmt.Errorf("move the log to %s: %w", l.dir, err), files.Close())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries, l.files = files, files
	return nil
}

// copyBatchSize is the number of bytes copied per sync.
const copyBatchSize = 1 << 20

// copy writes the bucket's entries to new wal files, which are not in use yet.
func (l *location) copy() (*wal, error) {
	home, err := l.entries.Home()
	if err != nil {
		return nil, err
	}
	tmp := l.dir + ".tmp"
	if err := errors.Join(os.RemoveAll(l.dir), os.RemoveAll(tmp), os.Mkdir(tmp, 0o700)); err != nil {
		return nil, err
	}
	files, err := createWAL(tmp, home)
	if err != nil {
		return nil, err
	}
	var batch []walEntry
	size := 0
	flush := func() error {
		if len(batch) == 0 {
			return nil
		}
		err := files.Append(batch)
		batch, size = nil, 0
		return err
	}
	err = l.entries.All(func(e walEntry) error {
		batch = append(batch, walEntry{Index: e.Index, Data: bytes.Clone(e.Data)})
		if size += len(e.Data); size < copyBatchSize {
			return nil
		}
		return flush()
	})
	if err == nil {
		err = flush()
	}
	if err = errors.Join(err, files.Close()); err != nil {
		return nil, errors.Join(err, os.RemoveAll(tmp))
	}
	if err := durable.Rename(tmp, l.dir); err != nil {
		return nil, err
	}
	return openWAL(l.dir)
}
