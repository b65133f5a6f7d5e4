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

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

func spoolName() string { return "spool-" + rand.Text() + fileSuffix }

// Archives is where an upload is kept.
type Archives interface {
	// PlaceArchive gives a file its name among the archives, unless there is one already.
	PlaceArchive(path, digest string) (placed bool, err error)
	// PutChunks adds chunks to an archive, which is made if need be.
	PutChunks(digest string, chunks []fsm.Chunk) error
}

// spoolBatch is how much of an upload is synced at a time, in bytes. One batch is received while
// the previous one is stored, so a crash loses at most two.
const spoolBatch = 8 * fsm.ChunkSize

// Spool takes an upload in, straight into the file that Keep makes the
// archive's own, so that the receiving member writes its bytes once. For one
// goroutine, except ReadAt after Finish.
type Spool struct {
	to      Archives
	uploads *Uploads // nil for an upload that can't be resumed, and once it is none of them
	name    string   // the digest that it can be resumed by
	path    string

	mu      sync.Mutex     // held for what follows: Close of the store suspends an upload under way
	db      *boltfile.File // nil after Keep, Drop or Suspend
	hash    hash.Hash      // nil when part of it came in earlier: Finish reads it all then
	buf     []byte         // what is not in the file yet, beginning at a chunk's beginning
	written uint32         // chunks in the file, or on their way there
	storing chan error     // gets the result of the batch that is on its way; nil if there is none
	spare   []byte         // holds that batch, and becomes the next buf
	digest  string         // after Finish
	err     error          // the first; the spool is good for nothing but Drop then
}

var (
	_ io.Writer   = (*Spool)(nil)
	_ io.ReaderAt = (*Spool)(nil)
)

// Write takes the next bytes. They are on disk after Finish or Suspend.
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

// flush starts to store and hash the first size bytes of buf, after the batch before them.
func (p *Spool) flush(size int) {
	if p.settle(); p.err != nil {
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
		var hashing sync.WaitGroup // while the disk syncs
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

// settle waits until the batch that is on its way is on disk.
func (p *Spool) settle() {
	if p.storing == nil {
		return
	}
	if err := <-p.storing; err != nil {
		p.err = fmt.Errorf("spool upload: %w", err)
	}
	p.storing = nil
}

// Finish ends the upload: all of it is on disk, and ReadAt reads it. It returns
// the SHA-256 of the bytes in hex and how many they are. Write is over then.
func (p *Spool) Finish() (digest string, size int64, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil && len(p.buf) > 0 {
		p.flush(len(p.buf))
	}
	if p.settle(); p.err != nil {
		return "", 0, p.err
	}
	p.buf, p.spare, p.err = nil, nil, errors.New("spool upload: it has ended")
	err = p.db.View(func(tx *bolt.Tx) error {
		size = chunksSize(tx)
		return nil
	})
	if err == nil && p.hash == nil {
		err = p.rehash(size)
	}
	if err != nil {
		return "", 0, fmt.Errorf("spool upload: %w", err)
	}
	p.digest = hex.EncodeToString(p.hash.Sum(nil))
	return p.digest, size, nil
}

// rehash reads back all that came in, at whatever time and from wherever.
func (p *Spool) rehash(size int64) error {
	sum := sha256.New()
	all := io.NewSectionReader(chunksOf{p.db}, 0, size)
	if _, err := io.CopyBuffer(sum, struct{ io.Reader }{all}, make([]byte, fsm.ChunkSize)); err != nil {
		return err
	}
	p.hash = sum
	return nil
}

// ReadAt reads what was uploaded, after Finish and before Keep.
func (p *Spool) ReadAt(b []byte, off int64) (n int, err error) {
	p.mu.Lock()
	db := p.db
	p.mu.Unlock()
	if db == nil {
		return 0, fmt.Errorf("read upload: %w", boltfile.ErrClosed)
	}
	return chunksOf{db}.ReadAt(b, off)
}

// chunksOf reads the chunks in a file.
type chunksOf struct{ db *boltfile.File }

func (c chunksOf) ReadAt(b []byte, off int64) (n int, err error) {
	tx, err := c.db.Begin(false)
	if err != nil {
		return 0, fmt.Errorf("read upload: %w", err)
	}
	defer tx.Rollback()
	return readChunks(tx, c.db, b, off)
}

// Keep makes the upload, after Finish, this member's archive of its digest. If
// chunks of it have come through the log before, what they lack is added.
func (p *Spool) Keep() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.digest == "" || p.db == nil {
		return errors.New("keep upload: it has not ended, or was dropped")
	}
	if p.uploads != nil {
		if err := p.db.Update(forgetPartial); err != nil {
			return fmt.Errorf("keep upload %s: %w", p.digest, err)
		}
	}
	placed := false
	err := p.leave(func() (err error) {
		if placed, err = p.to.PlaceArchive(p.path, p.digest); err == nil && !placed {
			err = p.unname()
		}
		return err
	})
	if err == nil && !placed {
		err = p.merge()
	}
	if err != nil {
		return fmt.Errorf("keep upload %s: %w", p.digest, err)
	}
	return nil
}

// leave closes the file and then has its name changed or taken by then.
func (p *Spool) leave(then func() error) error {
	db, on := p.db, p.uploads
	p.db, p.uploads = nil, nil
	if on != nil {
		return on.remove(p.name, then)
	}
	return errors.Join(db.Close(), then())
}

// unname gives the file a name that is nobody's but this spool's.
func (p *Spool) unname() error {
	to := filepath.Join(filepath.Dir(p.path), spoolName())
	if err := durable.Rename(p.path, to); err != nil {
		return err
	}
	p.path = to
	return nil
}

// merge fills the archive that is there from the spool, and drops the spool.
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

// Drop removes the upload. May be called again, and after Keep or Suspend, where
// it has nothing left to remove.
func (p *Spool) Drop() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.drop()
}

func (p *Spool) drop() error {
	if p.db == nil {
		return nil
	}
	p.settle()
	return p.leave(func() error { return os.Remove(p.path) })
}

// Size is how many bytes have come, from the beginning.
func (p *Spool) Size() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return int64(p.written)*fsm.ChunkSize + int64(len(p.buf))
}

// Suspend writes all that has come to disk, for Resume. May be called again, and
// after Keep or Drop, where it does nothing.
func (p *Spool) Suspend() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.db == nil || p.uploads == nil {
		return nil
	}
	if p.err == nil {
		p.flush(len(p.buf) / fsm.ChunkSize * fsm.ChunkSize)
	}
	p.settle()
	err := p.err
	if p.digest != "" {
		err = nil // it has ended, and is on disk
	}
	if err == nil && len(p.buf) > 0 {
		err = p.db.Update(func(tx *bolt.Tx) error { return putTail(tx, p.written, p.buf) })
	}
	on := p.uploads
	p.db, p.uploads, p.err = nil, nil, errors.Join(p.err, errors.New("spool upload: it was suspended"))
	on.suspended(p.name)
	if err != nil {
		return fmt.Errorf("suspend upload %s: %w", p.name, err)
	}
	return nil
}
