package boltfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"
)

// DamagedError reports that a file of the store is corrupt.
type DamagedError struct {
	Path  string
	cause any
}

func (e *DamagedError) Error() string {
	return fmt.Sprintf("%s is damaged (%v): check the disk; while other members are up, copy the records from them: stop this member, move %s, %s and %s out of its data directory, and start it with --join and a join token",
		e.Path, e.cause, "raft.db", "raft-wal", "state")
}

// Damaged returns a DamagedError. It can be used for any file, not only bbolt files.
func Damaged(path string, cause any) error {
	return &DamagedError{Path: filepath.Clean(path), cause: cause}
}

// File is a bbolt file that returns an error where bbolt would panic: on an invalid page, or on a memory
// fault from a reference beyond the end of the file.
type File struct {
	*bolt.DB
	file *os.File // the descriptor that bbolt uses

	damage atomic.Pointer[DamagedError] // once set, every operation fails with it

	// begin is held while a read transaction starts. A panic at that point leaves bbolt's own lock held, so
	// the next reader must check for damage before it waits for that lock.
	begin sync.Mutex

	writing sync.Mutex  // held by the writer; guards the fields below
	point   *checkpoint // set while there may be unsynced commits
	size    int64       // of the file, at the last change
	scratch bool        // never sync
}

// View is bolt.DB.View with damage detection.
func (b *File) View(f func(*bolt.Tx) error) error {
	return b.guard(func() error { return b.DB.View(f) })
}

// Update is bolt.DB.Update with damage detection. The change is durable when it returns.
func (b *File) Update(f func(*bolt.Tx) error) error {
	return b.UpdateLater(func(tx *bolt.Tx) (bool, error) { return false, f(tx) })
}

// Begin is bolt.DB.Begin with damage detection.
func (b *File) Begin(writable bool) (tx *bolt.Tx, err error) {
	if !writable {
		b.begin.Lock()
		defer b.begin.Unlock()
	}
	err = b.guard(func() (err error) {
		tx, err = b.DB.Begin(writable)
		return err
	})
	return tx, err
}

// Close syncs deferred commits and closes the file. A damaged file stays open until the process exits,
// because bbolt could wait forever for a transaction that panicked.
func (b *File) Close() error {
	if b.damage.Load() != nil {
		return nil
	}
	return b.guard(func() error {
		b.writing.Lock()
		defer b.writing.Unlock()
		if b.point == nil {
			return b.DB.Close()
		}
		var err error
		if b.point.lost == nil {
			err = b.endCheckpoint()
		}
		if b.point != nil { // end the checkpoint's transaction, or bbolt would wait for it; the next Open restores the checkpoint
			err = errors.Join(err, b.point.end())
		}
		return errors.Join(err, b.DB.Close())
	})
}

func (b *File) guard(f func() error) error {
	if damage := b.damage.Load(); damage != nil {
		return damage
	}
	err := catchDamage(b.Path(), f)
	var damage *DamagedError
	if errors.As(err, &damage) {
		b.damage.CompareAndSwap(nil, damage)
	}
	return err
}

// catchDamage runs f, and turns a panic caused by a corrupt file into a *DamagedError.
func catchDamage(path string, f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		cause := recover()
		if cause == nil {
			return
		}
		if !isDamagePanic(cause) {
			panic(cause)
		}
		err = &DamagedError{Path: filepath.Clean(path), cause: cause}
	}()
	return f()
}

// isDamagePanic reports whether a panic came from bbolt or from a memory fault in the mapped file, and not
// from a bug of ours. It must be called during the panic.
func isDamagePanic(cause any) bool {
	if fault, is := cause.(interface{ Addr() uintptr }); is && fault.Addr() != 0 {
		return true
	}
	pcs := make([]uintptr, 32)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(0, pcs)])
	panicking := false
	for {
		frame, more := frames.Next()
		switch {
		case frame.Function == "runtime.gopanic":
			panicking = true
		case panicking && !strings.HasPrefix(frame.Function, "runtime."):
			return strings.HasPrefix(frame.Function, "go.etcd.io/bbolt")
		}
		if !more {
			return false
		}
	}
}
