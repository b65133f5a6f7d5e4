package store

import (
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// current holds the live generation. It can be swapped during reads: readers finish on the old
// files, which are closed afterwards.
type current struct {
	log *slog.Logger

	// mu is read-locked to begin a transaction and during a write, and write-locked to swap files.
	mu  sync.RWMutex
	gen *generation // nil once closed

	closing sync.WaitGroup // counts replaced or deleted files that are still being closed
}

func (c *current) use(f func(*generation) error) error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.gen == nil {
		return boltfile.ErrClosed
	}
	return f(c.gen)
}

// Generation returns the live generation's name.
func (c *current) Generation() (name string, err error) {
	err = c.use(func(g *generation) error {
		name = g.name
		return nil
	})
	return name, err
}

// records begins a read of the records. The caller ends it.
func (c *current) records() (r *boltfile.Reader, err error) {
	err = c.use(func(g *generation) error {
		r, err = g.records.Read()
		return err
	})
	return r, err
}

func (c *current) update(f func(*bolt.Tx) error) error {
	return c.use(func(g *generation) error { return g.records.Update(f) })
}

// change applies log entries to the records. If f returns true for canWait, the sync may be deferred. If f
// panics, change rolls back and returns an error, because the panic would crash the member at every start
// without naming the entry.
func (c *current) change(f func(*bolt.Tx) (canWait bool, err error)) (err error) {
	defer func() {
		if what := recover(); what != nil {
			c.log.Error("internal error in this version", "panic", what, "stack", string(debug.Stack()))
			err = fmt.Errorf("internal error in this version: %v", what)
		}
	}()
	return c.use(func(g *generation) error { return g.records.UpdateLater(f) })
}

// ReadArchive begins a read of a package, or returns ErrNotFound. The caller ends it.
func (c *current) ReadArchive(digest string) (r *boltfile.Reader, err error) {
	err = c.use(func(g *generation) error {
		r, err = g.archives.Read(digest)
		return err
	})
	return r, err
}

// ReadChunk passes a chunk's payload to read, or nil if the chunk is missing. It returns
// ErrNotFound if there is no such package.
func (c *current) ReadChunk(digest string, number uint32, read func(payload []byte) error) error {
	tx, err := c.ReadArchive(digest)
	if err != nil {
		return err
	}
	defer tx.End()
	return tx.Look(func(tx *bolt.Tx) error { return read(blob.Payload(tx, number)) })
}

// PutChunks adds chunks to a package, creating it if necessary.
func (c *current) PutChunks(digest string, chunks []fsm.Chunk) error {
	return c.use(func(g *generation) error { return g.archives.Put(digest, chunks) })
}

// PlaceArchive moves a file into place as a package, unless that package exists.
func (c *current) PlaceArchive(path, digest string) (placed bool, err error) {
	err = c.use(func(g *generation) error {
		placed, err = g.archives.Place(path, digest)
		return err
	})
	return placed, err
}

// dropArchive deletes a package without disturbing current readers.
func (c *current) dropArchive(digest string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.gen == nil {
		return boltfile.ErrClosed
	}
	open, err := c.gen.archives.Drop(digest)
	if open != nil {
		c.retire(open.Close)
	}
	return err
}

// swap makes next the live generation and returns the previous one.
func (c *current) swap(next *generation) *generation {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.gen
	c.gen = next
	return old
}

// retire closes a file in the background, since it may still have readers.
func (c *current) retire(closeFile func() error) {
	c.closing.Go(func() {
		if err := closeFile(); err != nil {
			c.log.Warn("could not close an unused file", "error", err)
		}
	})
}

// discard closes a retired generation and deletes its directory. If that fails, the next start
// cleans up.
func (c *current) discard(old *generation) {
	c.retire(old.close)
	err := crash.Point("install-remove", func() error { return os.RemoveAll(old.dir) })
	if err != nil {
		c.log.Warn("could not remove the state that the snapshot replaced", "error", err)
	}
}

// close waits for every reader.
func (c *current) close() error {
	old := c.swap(nil)
	c.closing.Wait()
	if old == nil {
		return nil
	}
	return old.close()
}
