package boltfile

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"syscall"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/theseusd/theseus/internal/os/durable"
)

// A checkpoint is the version of a file that survives a power cut while commits are not synced. It is
// protected in two ways. An open read transaction keeps bbolt from reusing the checkpoint's pages. A separate
// file holds a copy of the checkpoint's meta page, because bbolt overwrites that page two commits later.
type checkpoint struct {
	db       *os.File // the database file, read directly
	copies   *os.File // two slots for meta pages, written alternately
	next     int64    // the next slot, 0 or 1
	kept     *bolt.Tx
	unsynced int   // unsynced commits
	lost     error // the error of a failed sync; see sync
}

// ErrLost is returned for a failed sync and for every later change. The next Open restores the file to its
// last successful sync.
var ErrLost = errors.New("any lost changes are replayed at the next start")

const (
	checkpointSuffix = ".checkpoint"
	copySize         = 4096 // one block per slot, so that a torn write cannot damage the other

	// maxUnsynced limits the commits that must be replayed from the log after a crash. It also limits the
	// freed pages that the checkpoint keeps from being reused. bbolt sorts and writes the list of those pages
	// at every commit; with a limit of 512, that took a quarter of a write's CPU time.
	maxUnsynced = 128
	// In a file larger than maxKept bytes, bbolt may have to remap. Remapping waits for all read
	// transactions, including the checkpoint's.
	maxKept = mmapSize / 2
)

// UpdateLater is like Update, but defers the sync if f returns true for canWait. A crash may then lose this
// change and later deferred ones. The next change that is not deferred makes them all durable. Defer only
// changes that can be replayed from the log.
func (b *File) UpdateLater(f func(*bolt.Tx) (canWait bool, err error)) error {
	return b.guard(func() error {
		b.writing.Lock()
		defer b.writing.Unlock()
		if b.point != nil && b.point.lost == nil && b.size >= maxKept {
			if err := b.endCheckpoint(); err != nil {
				return err
			}
		}
		canWait := false
		err := b.DB.Update(func(tx *bolt.Tx) (err error) {
			b.size = tx.Size()
			if canWait, err = f(tx); err != nil {
				return err
			}
			if b.point != nil && b.point.lost != nil {
				return b.point.lost
			}
			if canWait && b.point == nil && b.size < maxKept {
				b.point, err = newCheckpoint(b.DB)
			}
			b.NoSync = b.scratch || b.point != nil // bbolt reads it during the commit
			return err
		})
		if err != nil || b.point == nil {
			return err
		}
		if b.point.unsynced++; canWait && b.point.unsynced < maxUnsynced {
			return nil
		}
		return b.point.move(b.DB)
	})
}

// endCheckpoint makes all commits durable and removes the checkpoint.
func (b *File) endCheckpoint() error {
	if err := b.point.sync(b.DB); err != nil {
		return err
	}
	if err := durable.Remove(b.Path() + checkpointSuffix); err != nil {
		return err
	}
	point := b.point
	b.point = nil
	return point.end()
}

// newCheckpoint creates a checkpoint at the last commit, which must be synced.
func newCheckpoint(db *bolt.DB) (p *checkpoint, err error) {
	p = &checkpoint{next: 1}
	if p.db, err = os.Open(db.Path()); err != nil {
		return nil, err
	}
	var meta []byte
	if p.kept, meta, err = p.pin(db); err == nil {
		err = durable.WriteBytes(db.Path()+checkpointSuffix, 0o600, meta)
	}
	if err == nil {
		p.copies, err = os.OpenFile(db.Path()+checkpointSuffix, os.O_RDWR, 0)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create a checkpoint of %s: %w", db.Path(), err), p.end())
	}
	return p, nil
}

// pin opens a read transaction on the last commit and returns it with its meta page. No commit may run
// concurrently.
func (p *checkpoint) pin(db *bolt.DB) (*bolt.Tx, []byte, error) {
	tx, err := db.Begin(false)
	if err != nil {
		return nil, nil, err
	}
	meta := make([]byte, metaSize)
	_, err = p.db.ReadAt(meta, int64(tx.ID()%2)*int64(db.Info().PageSize))
	if err == nil && (!isMeta(meta) || txOf(meta) != uint64(tx.ID())) {
		err = errors.New("its meta page does not belong to the last commit")
	}
	if err != nil {
		return nil, nil, errors.Join(err, tx.Rollback())
	}
	return tx, meta, nil
}

// move makes the last commit the checkpoint.
func (p *checkpoint) move(db *bolt.DB) error {
	tx, meta, err := p.pin(db)
	if err != nil {
		return err
	}
	err = p.sync(db)
	if err == nil {
		_, err = p.copies.WriteAt(meta, p.next*copySize)
	}
	if err == nil {
		err = syscall.Fdatasync(int(p.copies.Fd()))
	}
	if err != nil {
		return errors.Join(fmt.Errorf("sync %s: %w", db.Path(), err), tx.Rollback())
	}
	old := p.kept
	p.kept, p.next, p.unsynced = tx, 1-p.next, 0
	return old.Rollback()
}

// sync makes all commits durable. A failed sync is never retried: the kernel reports a write error only once,
// and then treats the pages as written.
func (p *checkpoint) sync(db *bolt.DB) error {
	if p.lost == nil {
		if err := db.Sync(); err != nil {
			p.lost = fmt.Errorf("%w; %w", err, ErrLost)
		}
	}
	return p.lost
}

func (p *checkpoint) end() error {
	var errs []error
	if p.kept != nil {
		errs = append(errs, p.kept.Rollback())
	}
	for _, f := range []*os.File{p.db, p.copies} {
		if f != nil {
			errs = append(errs, f.Close())
		}
	}
	return errors.Join(errs...)
}

// recoverCheckpoint rolls a file back to its checkpoint, if a crashed process left one. After a power cut,
// any of the later pages may be missing.
func recoverCheckpoint(path string) error {
	copies, err := os.ReadFile(path + checkpointSuffix)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	meta := latestMeta(copies)
	if meta == nil {
		return &DamagedError{Path: path + checkpointSuffix, cause: "no intact copy of a meta page"}
	}
	db, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer db.Close()
	if err := lock(db); err != nil {
		return err
	}
	for page := range 2 { // the other meta page may belong to a later commit
		binary.NativeEndian.PutUint64(meta, uint64(page))
		if _, err := db.WriteAt(meta, int64(page)*pageSizeOf(meta)); err != nil {
			return err
		}
	}
	if err := db.Sync(); err != nil {
		return err
	}
	return durable.Remove(path + checkpointSuffix)
}

// lock waits for the file lock that bbolt uses (flock in bolt_unix.go). Closing f releases it.
func lock(f *os.File) error {
	err := durable.Lock(context.Background(), f, lockWait)
	if errors.Is(err, durable.ErrLocked) {
		return bolterrors.ErrTimeout
	}
	return err
}

// The layout of a bbolt meta page (Page and Meta in bbolt's internal/common): the page header, which starts
// with the page number; the meta, which includes the page size and ends with the transaction ID; and the
// meta's checksum.
const (
	headerSize = 16
	pageSizeAt = headerSize + 8
	txAt       = headerSize + 48
	sumAt      = headerSize + 56
	metaSize   = sumAt + 8
)

func txOf(meta []byte) uint64 { return binary.NativeEndian.Uint64(meta[txAt:]) }

func pageSizeOf(meta []byte) int64 { return int64(binary.NativeEndian.Uint32(meta[pageSizeAt:])) }

func isMeta(page []byte) bool {
	if len(page) < metaSize {
		return false
	}
	sum := fnv.New64a()
	sum.Write(page[headerSize:sumAt])
	return sum.Sum64() == binary.NativeEndian.Uint64(page[sumAt:])
}

// latestMeta returns the intact copy with the highest transaction ID, or nil.
func latestMeta(copies []byte) (latest []byte) {
	for at := 0; at < len(copies); at += copySize {
		page := copies[at:]
		if isMeta(page) && (latest == nil || txOf(page) > txOf(latest)) {
			latest = page[:metaSize]
		}
	}
	return latest
}
