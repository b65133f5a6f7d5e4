package blob

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

func spoolName() string { return "spool-" + rand.Text() + fileSuffix }

// Archives stores finished uploads as packages.
type Archives interface {
	// PlaceArchive moves a file into place as a package, unless that package exists.
	PlaceArchive(path, digest string) (placed bool, err error)
	// PutChunks adds chunks to a package, creating it if necessary.
	PutChunks(digest string, chunks []fsm.Chunk) error
}

// spoolBatch is how much of an upload is synced at a time, in bytes. One batch is received while
// the previous one is stored, so a crash loses at most two.
const spoolBatch = 8 * fsm.ChunkSize

// Spool receives an upload into a file. Keep turns that file into the package's file, so the receiving member
// writes the bytes only once. A Spool is not safe for concurrent use, except for ReadAt after Finish.
type Spool struct {
	to      Archives
	uploads *Uploads // nil if the upload is not resumable, or no longer active
	name    string   // the digest under which it can be resumed
	path    string

	mu      sync.Mutex     // guards the fields below, since closing the store suspends active uploads
	db      *boltfile.File // nil after Keep, Drop or Suspend
	hash    hash.Hash      // nil for a resumed upload, which Finish hashes from disk
	buf     []byte         // unwritten bytes, starting at a chunk boundary
	written uint32         // chunks written or being written
	storing chan error     // receives the result of the batch being written; nil if there is none
	spare   []byte         // holds the batch being written, and is then reused as buf
	digest  string         // after Finish
	err     error          // the first error; only Drop works afterwards
}

var (
	_ io.Writer   = (*Spool)(nil)
	_ io.ReaderAt = (*Spool)(nil)
)

// Write appends bytes. They are durable after Finish or Suspend.
func (p *Spool) Write(b []byte) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(b) > 0 && p.err == nil {
		step := min(len(b), spoolBatch-len(p.buf))
		p.buf = append(p.buf, b[:step]...)
		n, b = n+step, b[step:]
		if len(p.buf) == spoolBatch {
			p.flush(len(p.buf))
		}
	}
	return n, p.err
}

// flush waits for the previous batch, and starts to store and hash the first size bytes of buf.
func (p *Spool) flush(size int) {
	if p.awaitBatch(); p.err != nil {
		return
	}
	out := p.buf[:size]
	var chunks []fsm.Chunk
	for payload := range slices.Chunk(out, fsm.ChunkSize) {
		chunks = append(chunks, fsm.Chunk{Number: p.written, Payload: payload})
		p.written++
	}
	db, sum, stored := p.db, p.hash, make(chan error, 1)
	go func() {
		var hashing sync.WaitGroup // hash the batch while it is being synced
		if sum != nil {
			hashing.Go(func() { sum.Write(out) })
		}
		err := putChunks(db, chunks)
		hashing.Wait()
		stored <- err
	}()
	p.storing = stored
	p.buf, p.spare = append(slices.Grow(p.spare[:0], spoolBatch), p.buf[size:]...), p.buf
}

// awaitBatch waits until the batch being written is on disk.
func (p *Spool) awaitBatch() {
	if p.storing == nil {
		return
	}
	if err := <-p.storing; err != nil {
		p.err = fmt.Errorf("write the upload to disk: %w", err)
	}
	p.storing = nil
}

// Finish syncs the upload and returns its hex SHA-256 and size. Afterwards ReadAt works and Write fails.
func (p *Spool) Finish() (digest string, size int64, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil && len(p.buf) > 0 {
		p.flush(len(p.buf))
	}
	if p.awaitBatch(); p.err != nil {
		return "", 0, p.err
	}
	p.buf, p.spare, p.err = nil, nil, errors.New("write the upload to disk: it is already finished")
	err = p.db.View(func(tx *bolt.Tx) error {
		size = chunksSize(tx)
		return nil
	})
	if err == nil && p.hash == nil {
		err = p.rehash(size)
	}
	if err != nil {
		return "", 0, fmt.Errorf("write the upload to disk: %w", err)
	}
	p.digest = hex.EncodeToString(p.hash.Sum(nil))
	return p.digest, size, nil
}

// rehash computes the hash from the file.
func (p *Spool) rehash(size int64) error {
	sum := sha256.New()
	all := io.NewSectionReader(chunkReader{p.db}, 0, size)
	if _, err := io.CopyBuffer(sum, struct{ io.Reader }{all}, make([]byte, fsm.ChunkSize)); err != nil {
		return err
	}
	p.hash = sum
	return nil
}

// ReadAt reads the upload. It is valid between Finish and Keep.
func (p *Spool) ReadAt(b []byte, off int64) (n int, err error) {
	p.mu.Lock()
	db := p.db
	p.mu.Unlock()
	if db == nil {
		return 0, fmt.Errorf("read upload: %w", boltfile.ErrClosed)
	}
	return chunkReader{db}.ReadAt(b, off)
}

// chunkReader is an io.ReaderAt over the chunks in a file.
type chunkReader struct{ db *boltfile.File }

func (c chunkReader) ReadAt(b []byte, off int64) (n int, err error) {
	tx, err := c.db.Begin(false)
	if err != nil {
		return 0, fmt.Errorf("read upload: %w", err)
	}
	defer tx.Rollback()
	return readChunks(tx, c.db, b, off)
}

// Keep stores a finished upload as a package. If some of its chunks have already arrived through the log,
// Keep adds the missing ones.
func (p *Spool) Keep() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.digest == "" || p.db == nil {
		return errors.New("save the upload: it is not finished, or was dropped")
	}
	if p.uploads != nil {
		if err := p.db.Update(forgetPartial); err != nil {
			return fmt.Errorf("save the upload %s: %w", p.digest, err)
		}
	}
	placed := false
	err := p.closeFile(func() (err error) {
		if placed, err = p.to.PlaceArchive(p.path, p.digest); err == nil && !placed {
			err = p.renameToSpool()
		}
		return err
	})
	if err == nil && !placed {
		err = p.merge()
	}
	if err != nil {
		return fmt.Errorf("save the upload %s: %w", p.digest, err)
	}
	return nil
}

// closeFile closes the file and then calls the given function, which renames or removes the file.
func (p *Spool) closeFile(then func() error) error {
	db, uploads := p.db, p.uploads
	p.db, p.uploads = nil, nil
	if uploads != nil {
		return uploads.remove(p.name, then)
	}
	return errors.Join(db.Close(), then())
}

// renameToSpool gives the file a unique spool name, so that it can no longer be resumed.
func (p *Spool) renameToSpool() error {
	to := filepath.Join(filepath.Dir(p.path), spoolName())
	if err := durable.Rename(p.path, to); err != nil {
		return err
	}
	p.path = to
	return nil
}

// merge copies the spool's chunks into the existing package, and drops the spool.
func (p *Spool) merge() error {
	db, err := boltfile.Open(p.path)
	if err != nil {
		return err
	}
	p.db = db
	for from := uint32(0); from < p.written; from += spoolBatch / fsm.ChunkSize {
		if err := p.copyChunks(from, min(from+spoolBatch/fsm.ChunkSize, p.written)); err != nil {
			return errors.Join(err, p.drop())
		}
	}
	return p.drop()
}

func (p *Spool) copyChunks(from, to uint32) error {
	return p.db.View(func(tx *bolt.Tx) error {
		var chunks []fsm.Chunk
		for number := from; number < to; number++ {
			c := fsm.Chunk{Number: number, Payload: Payload(tx, number)}
			copy(c.Digest[:], p.hash.Sum(nil))
			chunks = append(chunks, c)
		}
		return p.to.PutChunks(p.digest, chunks)
	})
}

// Drop removes the upload. It is idempotent, and does nothing after Keep or Suspend.
func (p *Spool) Drop() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.drop()
}

func (p *Spool) drop() error {
	if p.db == nil {
		return nil
	}
	p.awaitBatch()
	return p.closeFile(func() error { return os.Remove(p.path) })
}

// Size returns the number of bytes received, including those before a resume.
func (p *Spool) Size() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return int64(p.written)*fsm.ChunkSize + int64(len(p.buf))
}

// Suspend writes all received bytes to disk, for Resume. It is idempotent, and does nothing after Keep or
// Drop.
func (p *Spool) Suspend() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.db == nil || p.uploads == nil {
		return nil
	}
	if p.err == nil {
		p.flush(len(p.buf) / fsm.ChunkSize * fsm.ChunkSize)
	}
	p.awaitBatch()
	err := p.err
	if p.digest != "" {
		err = nil // finished, so already on disk
	}
	if err == nil && len(p.buf) > 0 {
		err = p.db.Update(func(tx *bolt.Tx) error { return putTail(tx, p.written, p.buf) })
	}
	uploads := p.uploads
	p.db, p.uploads, p.err = nil, nil, errors.Join(p.err, errors.New("write the upload to disk: it was suspended"))
	uploads.markSuspended(p.name)
	if err != nil {
		return fmt.Errorf("suspend upload %s: %w", p.name, err)
	}
	return nil
}
