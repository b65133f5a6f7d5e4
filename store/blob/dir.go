package blob

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

const fileSuffix = ".db"

// FileName returns the base name of a package's file.
func FileName(digest string) string { return digest + fileSuffix }

// Dir is a directory of packages. Each file is opened on first use and stays open.
type Dir struct {
	path string

	mu    sync.Mutex // guards files; held while a file is added or removed
	files map[string]*boltfile.Shared
}

// NewDir returns a Dir for an existing directory.
func NewDir(path string) *Dir { return &Dir{path: path, files: map[string]*boltfile.Shared{}} }

func (d *Dir) file(digest string) string { return filepath.Join(d.path, FileName(digest)) }

// open returns a package's file. It returns ErrNotFound if the file is missing and create is false.
func (d *Dir) open(digest string, create bool) (*boltfile.Shared, error) {
	if !ValidDigest(digest) {
		return nil, fsm.ErrNotFound
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if f := d.files[digest]; f != nil {
		return f, nil
	}
	db, err := openArchive(d.file(digest), create)
	if err != nil {
		return nil, err
	}
	f := boltfile.Share(db)
	d.files[digest] = f
	return f, nil
}

func openArchive(path string, create bool) (*boltfile.File, error) {
	if create {
		return boltfile.OpenOrCreate(path)
	}
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		return nil, fsm.ErrNotFound
	}
	return boltfile.Open(path)
}

// Read begins a read of a package, or returns ErrNotFound. The caller ends it.
func (d *Dir) Read(digest string) (*boltfile.Reader, error) {
	f, err := d.open(digest, false)
	if err != nil {
		return nil, err
	}
	return f.Read()
}

// Put adds chunks to a package, creating it if necessary.
func (d *Dir) Put(digest string, chunks []fsm.Chunk) error {
	f, err := d.open(digest, true)
	if err != nil {
		return err
	}
	return putChunks(f.File, chunks)
}

// Place moves a file into place as a package, unless that package exists.
func (d *Dir) Place(path, digest string) (placed bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	to := d.file(digest)
	if _, err := os.Stat(to); !errors.Is(err, os.ErrNotExist) {
		return false, err
	}
	return true, durable.Rename(path, to)
}

// Drop deletes a package. If its file was open, Drop returns the file, and the caller must close it. Closing
// waits for the file's readers. Put must not run concurrently.
func (d *Dir) Drop(digest string) (open *boltfile.Shared, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	open = d.files[digest]
	delete(d.files, digest)
	if err := os.Remove(d.file(digest)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return open, err
	}
	return open, durable.SyncDir(d.path)
}

// Digests returns the digests of all packages on disk.
func (d *Dir) Digests() (digests []string, err error) {
	entries, err := os.ReadDir(d.path)
	for _, e := range entries {
		if digest, whole := strings.CutSuffix(e.Name(), fileSuffix); whole { // skips temporary files
			digests = append(digests, digest)
		}
	}
	return digests, err
}

// KeepOnly removes all files except those of the packages in keep. No file may be open.
func (d *Dir) KeepOnly(keep map[string]bool) error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if keep[strings.TrimSuffix(e.Name(), fileSuffix)] {
			continue
		}
		if err := os.RemoveAll(filepath.Join(d.path, e.Name())); err != nil {
			return fmt.Errorf("remove an unreferenced archive: %w", err)
		}
	}
	return durable.SyncDir(d.path)
}

// Close waits for every reader.
func (d *Dir) Close() (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, f := range d.files {
		err = errors.Join(err, f.Close())
	}
	return err
}
