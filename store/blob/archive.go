package blob

import (
	"fmt"
	"io"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/boltfile"
)

// Source provides the packages of the live generation, which is the store's current data directory.
type Source interface {
	// ReadArchive begins a read of a package, or returns ErrNotFound. The caller ends it.
	ReadArchive(digest string) (*boltfile.Reader, error)
}

// Archive reads the stored bytes of one package. It is safe for concurrent use, and stays valid when a
// snapshot replaces the files.
type Archive struct {
	from   Source
	digest string
}

var _ io.ReaderAt = (*Archive)(nil)

// Open opens a package by its hex digest. It returns ErrNotFound if this member has no part of it.
func Open(from Source, digest string) (*Archive, error) {
	a := &Archive{from: from, digest: digest}
	tx, err := a.begin()
	if err != nil {
		return nil, err
	}
	tx.End()
	return a, nil
}

func (a *Archive) begin() (*boltfile.Reader, error) {
	tx, err := a.from.ReadArchive(a.digest)
	if err != nil {
		return nil, fmt.Errorf("open archive %s: %w", a.digest, err)
	}
	return tx, nil
}

// ReadAt implements io.ReaderAt. A missing chunk is an error.
func (a *Archive) ReadAt(p []byte, off int64) (int, error) {
	pinned, err := a.Pin()
	if err != nil {
		return 0, err
	}
	defer pinned.End()
	return pinned.ReadAt(p, off)
}

// Pinned reads a package as it was when it was pinned, even after a snapshot that lacks it. It is not safe for concurrent use.
type Pinned struct {
	tx     *boltfile.Reader
	digest string
}

// Pin begins a read of the package. The caller ends it. Until then no chunk may be added, and the store does not close.
func (a *Archive) Pin() (*Pinned, error) {
	tx, err := a.begin()
	if err != nil {
		return nil, err
	}
	return &Pinned{tx, a.digest}, nil
}

// ReadAt reads as Archive.ReadAt does.
func (p *Pinned) ReadAt(b []byte, off int64) (n int, err error) {
	err = p.tx.Look(func(in *bolt.Tx) (err error) {
		n, err = readChunks(in, p.tx, b, off)
		return err
	})
	if err != nil && err != io.EOF {
		err = fmt.Errorf("read archive %s: %w", p.digest, err)
	}
	return n, err
}

// End ends the read.
func (p *Pinned) End() { p.tx.End() }

// Size returns the offset of the end of the last stored chunk.
func (a *Archive) Size() (size int64, err error) {
	tx, err := a.begin()
	if err != nil {
		return 0, err
	}
	defer tx.End()
	err = tx.Look(func(tx *bolt.Tx) error {
		size = chunksSize(tx)
		return nil
	})
	return size, err
}

// Close does nothing. The store owns the file, which may have other readers.
func (a *Archive) Close() error { return nil }
