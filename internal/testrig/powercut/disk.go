package powercut

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// Disk holds the synced state of a directory tree.
type Disk struct {
	dir   string
	kept  string                            // directory of synced file contents, named by inode
	names map[uint64]map[string]fs.FileInfo // synced directory entries, by inode
}

// newDisk returns a Disk that treats the current contents of dir as synced.
func newDisk(dir string) (*Disk, error) {
	kept, err := os.MkdirTemp("", "powercut-")
	if err != nil {
		return nil, err
	}
	d := &Disk{dir: dir, kept: kept, names: map[uint64]map[string]fs.FileInfo{}}
	return d, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		synced, err := d.sync(path)
		if err != nil {
			return err
		}
		return synced()
	})
}

func inode(info fs.FileInfo) uint64 { return info.Sys().(*syscall.Stat_t).Ino }

func (d *Disk) file(inode uint64) string {
	return filepath.Join(d.kept, strconv.FormatUint(inode, 10))
}

// sync captures a file or directory at the start of a sync. Call the returned function when the sync has
// succeeded.
func (d *Disk) sync(path string) (synced func() error, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		looked := d.file(inode(info)) + ".new"
		return func() error { return os.Rename(looked, d.file(inode(info))) }, copySparse(path, looked)
	}
	entries, err := os.ReadDir(path)
	names := map[string]fs.FileInfo{}
	for _, e := range entries {
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // removed by another thread
		}
		if err != nil {
			return nil, err
		}
		names[e.Name()] = info
	}
	return func() error { d.names[inode(info)] = names; return nil }, err
}

// CopyTo writes to dir the files that would survive a power cut.
func (d *Disk) CopyTo(dir string) error {
	info, err := os.Stat(d.dir)
	if err != nil {
		return err
	}
	return d.copyDir(inode(info), dir)
}

func (d *Disk) copyDir(from uint64, to string) error {
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	for name, info := range d.names[from] {
		path := filepath.Join(to, name)
		if info.IsDir() {
			if err := d.copyDir(inode(info), path); err != nil {
				return err
			}
			continue
		}
		err := copySparse(d.file(inode(info)), path)
		if errors.Is(err, fs.ErrNotExist) { // never synced
			err = os.WriteFile(path, nil, info.Mode().Perm())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copySparse copies a file, leaving holes for blocks of zeros.
func copySparse(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	err = fill(out, in)
	return errors.Join(err, out.Close())
}

func fill(out *os.File, in io.Reader) error {
	const piece = 64 << 10
	buffer, zero := make([]byte, piece), make([]byte, piece)
	for at := int64(0); ; {
		n, err := io.ReadFull(in, buffer)
		if !bytes.Equal(buffer[:n], zero[:n]) {
			if _, err := out.WriteAt(buffer[:n], at); err != nil {
				return err
			}
		}
		at += int64(n)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return out.Truncate(at)
		}
		if err != nil {
			return err
		}
	}
}
