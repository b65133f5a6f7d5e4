package catalog

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

// partial is a download in progress: the file .<base>.part next to its destination, and a marker file
// .<base>.part.of that names the item being downloaded. The marker is removed first and written last, so the
// data is never labelled as another item's. A file lock excludes concurrent downloads to the same path.
type partial struct {
	path  string
	item  Item
	file  *os.File
	watch func(have int64)

	have int64     // bytes in file
	sum  hash.Hash // hash of those bytes
	tag  string    // identifies the version of the source file
	bad  bool
}

// openPartial resumes or starts the download of item to path.
func openPartial(path string, item Item) (*partial, error) {
	p := &partial{path: filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".part"), item: item, sum: sha256.New()}
	f, err := os.OpenFile(p.path, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	p.file = f
	if err := p.lock(); err != nil {
		f.Close()
		return nil, err
	}
	if err := p.resume(); err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

// lock locks the file, and checks that the previous lock holder has not renamed it.
func (p *partial) lock() error {
	err := durable.Flock(p.file, syscall.LOCK_EX|syscall.LOCK_NB)
	if err != nil && !errors.Is(err, syscall.EWOULDBLOCK) {
		return err
	}
	mine, errMine := p.file.Stat()
	there, errThere := os.Stat(p.path)
	if err != nil || errors.Join(errMine, errThere) != nil || !os.SameFile(mine, there) {
		return model.Problemf(model.Conflict, "another download to the same file is in progress: wait for it, or name another file")
	}
	return nil
}

// resume hashes the data of an earlier download, if that was of the same item.
func (p *partial) resume() error {
	note, err := os.ReadFile(p.note())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	of, tag, _ := strings.Cut(strings.TrimSuffix(string(note), "\n"), "\n")
	if of != p.item.SHA256 {
		return p.restart("")
	}
	if p.have, err = io.Copy(p.sum, p.file); err != nil {
		return err
	}
	p.tag = tag
	return nil
}

// restart discards the data, and records the source file's new tag.
func (p *partial) restart(tag string) error {
	if err := durable.Remove(p.note()); err != nil {
		return err
	}
	if err := p.file.Truncate(0); err != nil {
		return err
	}
	if _, err := p.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	p.have, p.tag = 0, tag
	p.sum.Reset()
	return durable.WriteBytes(p.note(), 0o600, []byte(p.item.SHA256+"\n"+tag+"\n"))
}

func (p *partial) Write(b []byte) (int, error) {
	n, err := p.file.Write(b)
	p.sum.Write(b[:n])
	p.have += int64(n)
	if p.watch != nil {
		p.watch(p.have)
	}
	return n, err
}

func (p *partial) digest() string { return hex.EncodeToString(p.sum.Sum(nil)) }

func (p *partial) note() string { return p.path + ".of" }

// finish moves the finished download to path.
func (p *partial) finish(path string) error {
	if err := errors.Join(p.file.Chmod(0o644), p.file.Sync()); err != nil {
		return err
	}
	if err := durable.Rename(p.path, path); err != nil {
		return err
	}
	return durable.Remove(p.note())
}

// reject refuses the data and marks it for deletion.
func (p *partial) reject(format string, args ...any) error {
	p.bad = true
	return model.Problemf(model.Refused, format, args...)
}

// close keeps the data for resuming, unless it is bad or empty. A failed deletion is harmless: the
// data will fail verification again.
func (p *partial) close() {
	if p.bad || p.have == 0 {
		_ = errors.Join(durable.Remove(p.note()), durable.Remove(p.path))
	}
	p.file.Close()
}
