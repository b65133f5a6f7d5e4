package blob

import (
	"crypto/sha256"
	"errors"
	"fmt"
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

// ErrBusy is returned for a resumable upload that another request is writing to.
var ErrBusy = errors.New("it is being uploaded already")

// Uploads receives packages. Each resumable upload has its own file, which is opened on first use and stays
// open.
type Uploads struct {
	dir string
	to  Archives

	mu     sync.Mutex // guards the fields below; held while a file is added or removed
	files  map[string]*partialFile
	closed bool
}

type partialFile struct {
	*boltfile.Shared
	spool *Spool // the active writer, or nil
}

// NewUploads returns an Uploads that keeps its files in the existing directory dir. Finished uploads are
// stored in the given Archives.
func NewUploads(dir string, to Archives) *Uploads {
	return &Uploads{dir: dir, to: to, files: map[string]*partialFile{}}
}

func (u *Uploads) path(digest string) string { return filepath.Join(u.dir, partialName(digest)) }

// Spool begins an upload that cannot be resumed. End it with Keep or Drop; otherwise it is removed when the
// member next starts.
func (u *Uploads) Spool() (*Spool, error) {
	path := filepath.Join(u.dir, spoolName())
	db, err := boltfile.OpenOrCreate(path)
	if err != nil {
		return nil, fmt.Errorf("begin upload: %w", err)
	}
	return &Spool{to: u.to, path: path, db: db, hash: sha256.New(), buf: make([]byte, 0, spoolBatch)}, nil
}

// Resume continues or begins the upload of a digest. It returns ErrBusy if that upload is active. End the
// spool with Keep, Drop or Suspend. After a crash, the synced part can be resumed.
func (u *Uploads) Resume(digest string, total int64) (*Spool, error) {
	p, err := u.take(digest, total)
	if err != nil {
		return nil, fmt.Errorf("continue upload %s: %w", digest, err)
	}
	return p, nil
}

// Partial returns the progress of an upload on this member, or ErrNotFound.
func (u *Uploads) Partial(digest string) (p Partial, err error) {
	err = u.view(digest, func(tx *bolt.Tx, _ copier) error {
		p = Partial{Digest: digest, Size: partialSize(tx), Total: partialTotal(tx)}
		return nil
	})
	if err != nil {
		return p, fmt.Errorf("inspect upload %s: %w", digest, err)
	}
	info, err := os.Stat(u.path(digest))
	if err != nil {
		return p, fmt.Errorf("inspect upload %s: %w", digest, err)
	}
	p.Touched = info.ModTime()
	return p, nil
}

// Partials lists the resumable uploads, least recently written first. Only Digest and Touched are set.
func (u *Uploads) Partials() ([]Partial, error) {
	all, err := u.list()
	if err != nil {
		return nil, fmt.Errorf("list the uploads: %w", err)
	}
	return all, nil
}

// ReadPartial reads the stored part of an upload, which may be active.
func (u *Uploads) ReadPartial(digest string, b []byte, off int64) (n int, err error) {
	err = u.view(digest, func(tx *bolt.Tx, by copier) error {
		n, err = readPartial(tx, by, b, off)
		return err
	})
	if err != nil && err != io.EOF {
		err = fmt.Errorf("read upload %s: %w", digest, err)
	}
	return n, err
}

// DropPartial removes a resumable upload, if it exists. It returns ErrBusy if the upload is active.
func (u *Uploads) DropPartial(digest string) error {
	if err := u.drop(digest); err != nil {
		return fmt.Errorf("delete the upload %s: %w", digest, err)
	}
	return nil
}

// take returns a Spool that appends to the upload with the given digest.
func (u *Uploads) take(digest string, total int64) (*Spool, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	f, err := u.open(digest, true)
	if err != nil {
		return nil, err
	}
	if f.spool != nil {
		return nil, ErrBusy
	}
	p := &Spool{to: u.to, uploads: u, name: digest, path: u.path(digest), db: f.File, buf: make([]byte, 0, spoolBatch)}
	err = f.Update(func(tx *bolt.Tx) error {
		if err := prepareResume(tx, total); err != nil {
			return err
		}
		p.written = uint32(chunksSize(tx) / fsm.ChunkSize)
		p.buf = append(p.buf, tail(tx)...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if p.written == 0 && len(p.buf) == 0 {
		p.hash = sha256.New()
	}
	f.spool = p
	return p, nil
}

// open returns an upload's file, or ErrNotFound if it is missing and create is false. The caller holds mu.
func (u *Uploads) open(digest string, create bool) (*partialFile, error) {
	if u.closed {
		return nil, boltfile.ErrClosed
	}
	if f := u.files[digest]; f != nil {
		return f, nil
	}
	if !ValidDigest(digest) {
		return nil, fsm.ErrNotFound
	}
	if _, err := os.Stat(u.path(digest)); errors.Is(err, os.ErrNotExist) && !create {
		return nil, fsm.ErrNotFound
	}
	db, err := boltfile.OpenOrCreate(u.path(digest))
	if err != nil {
		return nil, err
	}
	f := &partialFile{Shared: boltfile.Share(db)}
	u.files[digest] = f
	return f, nil
}

// view reads the file of the upload with the given digest. The file may be written concurrently.
func (u *Uploads) view(digest string, read func(*bolt.Tx, copier) error) error {
	u.mu.Lock()
	f, err := u.open(digest, false)
	var tx *boltfile.Reader
	if err == nil {
		tx, err = f.Read()
	}
	u.mu.Unlock()
	if err != nil {
		return err
	}
	defer tx.End()
	return tx.Look(func(in *bolt.Tx) error { return read(in, tx) })
}

// markSuspended records that a file has no active writer.
func (u *Uploads) markSuspended(digest string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if f := u.files[digest]; f != nil {
		f.spool = nil
	}
}

// remove closes an upload's file once its last reader is done, and then calls the given function, which
// renames or removes the file.
func (u *Uploads) remove(digest string, then func() error) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	f := u.files[digest]
	delete(u.files, digest)
	if f == nil {
		return boltfile.ErrClosed
	}
	return errors.Join(f.Close(), then())
}

// drop removes the file of the upload with the given digest.
func (u *Uploads) drop(digest string) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !ValidDigest(digest) || u.closed {
		return nil
	}
	f := u.files[digest]
	if f != nil && f.spool != nil {
		return ErrBusy
	}
	delete(u.files, digest)
	if f != nil {
		if err := f.Close(); err != nil {
			return err
		}
	}
	return durable.Remove(u.path(digest))
}

// list returns the partials on disk, least recently written first.
func (u *Uploads) list() ([]Partial, error) {
	entries, err := os.ReadDir(u.dir)
	if err != nil {
		return nil, err
	}
	var all []Partial
	for _, e := range entries {
		digest, ok := PartialNamed(e.Name())
		if !ok {
			continue
		}
		info, err := e.Info()
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, Partial{Digest: digest, Touched: info.ModTime()})
	}
	slices.SortFunc(all, func(a, b Partial) int { return a.Touched.Compare(b.Touched) })
	return all, nil
}

// Close suspends all active uploads and closes the files.
func (u *Uploads) Close() error {
	var errs []error
	for _, p := range u.markClosed() {
		errs = append(errs, p.Suspend())
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for digest, f := range u.files {
		errs = append(errs, f.Close())
		delete(u.files, digest)
	}
	return errors.Join(errs...)
}

// markClosed prevents new resumable uploads, and returns the active spools.
func (u *Uploads) markClosed() (all []*Spool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.closed = true
	for _, f := range u.files {
		if f.spool != nil {
			all = append(all, f.spool)
		}
	}
	return all
}
