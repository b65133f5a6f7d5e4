package boltfile

import (
	"errors"
	"sync"

	bolt "go.etcd.io/bbolt"
)

// ErrClosed is returned for operations on a closed store.
var ErrClosed = errors.New("the store is closed")

// Shared is a bbolt file that is closed once its last reader is done. bbolt's own Close also waits for
// readers, but keeps other readers from finishing meanwhile (Close and removeTx in db.go), so one slow
// snapshot would block every request.
type Shared struct {
	*File
	readers sync.WaitGroup
}

// Reader is a read transaction. Call End when done.
type Reader struct {
	*bolt.Tx
	file *Shared
}

// Read begins a read transaction. The caller ends it.
func (f *Shared) Read() (*Reader, error) {
	tx, err := f.Begin(false)
	if err != nil {
		return nil, err
	}
	f.readers.Add(1)
	return &Reader{Tx: tx, file: f}, nil
}

// Look calls f with the transaction, and returns a *DamagedError if the file is corrupt.
func (r *Reader) Look(f func(*bolt.Tx) error) error {
	return r.file.guard(func() error { return f(r.Tx) })
}

// Copy is File.Copy for a value read through r.
func (r *Reader) Copy(to, value []byte) (int, error) { return r.file.Copy(to, value) }

// End ends the transaction. On a damaged file it skips the rollback; see File.Close.
func (r *Reader) End() {
	if r.file.damage.Load() == nil {
		_ = r.Rollback() // a read transaction has nothing to lose
	}
	r.file.readers.Done()
}

// Close waits for all readers and closes the file. No new reader may begin.
func (f *Shared) Close() error {
	f.readers.Wait()
	return f.File.Close()
}

// Share wraps f so that it closes after its last reader.
func Share(f *File) *Shared { return &Shared{File: f} }
