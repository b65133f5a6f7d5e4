package boltfile

import (
	"errors"
	"fmt"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/theseusd/theseus/internal/os/durable"
)

const (
	// lockWait bounds the wait for a bbolt file that another process still holds.
	lockWait = 5 * time.Second
	// mmapSize reserves address space, not memory. While the file fits in that space, a long read does not
	// keep the file from growing (bbolt's Options.InitialMmapSize).
	mmapSize = 1 << 30
)

// Open opens or creates a file. It returns a *DamagedError if the file is not a valid bbolt file. It syncs
// the file, because a killed process may have left a commit that is only in the page cache.
func Open(path string) (*File, error) {
	f, err := open(path)
	if err != nil {
		return nil, err
	}
	if err := f.Sync(); err != nil {
		return nil, errors.Join(fmt.Errorf("sync %s: %w", path, err), f.DB.Close())
	}
	return f, nil
}

func open(path string) (*File, error) {
	var db *bolt.DB
	var file *os.File
	err := catchDamage(path, func() (err error) {
		if err := recoverCheckpoint(path); err != nil {
			return err
		}
		db, err = bolt.Open(path, 0o600, &bolt.Options{
			Timeout:         lockWait,
			FreelistType:    bolt.FreelistMapType,
			InitialMmapSize: mmapSize,
			OpenFile: func(path string, flag int, mode os.FileMode) (*os.File, error) {
				f, err := os.OpenFile(path, flag, mode)
				if file == nil { // bbolt opens the file again for a full copy
					file = f
				}
				return f, err
			},
		})
		return err
	})
	if errors.Is(err, bolterrors.ErrInvalid) || errors.Is(err, bolterrors.ErrChecksum) || errors.Is(err, bolterrors.ErrVersionMismatch) {
		err = &DamagedError{Path: path, cause: err}
	}
	if damaged := (*DamagedError)(nil); errors.As(err, &damaged) {
		return nil, damaged
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return &File{DB: db, file: file}, nil
}

// OpenScratch is like Open, but never syncs. It is for files that need not survive a host crash.
func OpenScratch(path string) (*File, error) {
	f, err := open(path)
	if err == nil {
		f.scratch = true
	}
	return f, err
}

// OpenOrCreate is like Open, but creates a missing file atomically, because bbolt cannot open one that a
// crash left half written.
func OpenOrCreate(path string) (*File, error) {
	_, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		err = Create(path)
	}
	if err != nil {
		return nil, err
	}
	return Open(path)
}

// Create atomically creates an empty bbolt file, discarding a temporary file left by a crash.
func Create(path string) error {
	tmp := path + ".tmp"
	if err := os.RemoveAll(tmp); err != nil {
		return err
	}
	db, err := Open(tmp)
	if err != nil {
		return err
	}
	if err := db.Close(); err != nil {
		return err
	}
	return durable.Rename(tmp, path)
}

// MakeBuckets creates the missing top-level buckets.
func MakeBuckets(db *File, names ...[]byte) error {
	if hasBuckets(db, names) {
		return nil
	}
	return db.Update(func(tx *bolt.Tx) error {
		for _, name := range names {
			if _, err := tx.CreateBucketIfNotExists(name); err != nil {
				return fmt.Errorf("make bucket %s: %w", name, err)
			}
		}
		return nil
	})
}

// hasBuckets reports whether all buckets exist, which lets MakeBuckets skip a write.
func hasBuckets(db *File, names [][]byte) bool {
	missing := errors.New("missing")
	return db.View(func(tx *bolt.Tx) error {
		for _, name := range names {
			if tx.Bucket(name) == nil {
				return missing
			}
		}
		return nil
	}) == nil
}
