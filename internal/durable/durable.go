// Package durable replaces files atomically: a crash leaves either the old or the new content. It
// writes and syncs a temporary file, renames it, and syncs the directory.
package durable

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Write makes path hold what fill writes. The temporary file lies beside it,
// named ".<base>.tmp"; one that a crash left is written over. Of several that write at once each
// waits for the one before it. A device or a pipe is
// written to as it is: a file in the place of /dev/null would break the machine.
func Write(path string, mode fs.FileMode, fill func(io.Writer) error) error {
	if special(path) {
		return stream(path, fill)
	}
	tmp := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".tmp")
	release, err := reserve(tmp)
	if err != nil {
		return err
	}
	defer release()
	if err := Create(tmp, mode, fill); err != nil {
		return errors.Join(err, os.Remove(tmp))
	}
	err = Rename(tmp, path)
	if errors.As(err, new(*os.LinkError)) { // it has its first name still
		err = errors.Join(err, os.Remove(tmp))
	}
	return err
}

// special reports whether path is no place for a file. Of what is in /dev nothing is: a link such as
// /dev/stdout may lead to one.
func special(path string) bool {
	if whole, err := filepath.Abs(path); err == nil && filepath.Dir(whole) == "/dev" {
		return true
	}
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular() && !info.IsDir()
}

func stream(path string, fill func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(fill(f), f.Close())
}

// WriteBytes is Write of data.
func WriteBytes(path string, mode fs.FileMode, data []byte) error {
	return Write(path, mode, func(w io.Writer) error {
		_, err := io.Copy(w, bytes.NewReader(data))
		return err
	})
}

// Create writes and syncs a file that nobody looks at before it has its name.
func Create(path string, mode fs.FileMode, fill func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	err = fill(f)
	if err == nil {
		err = f.Chmod(mode) // a leftover keeps the mode it had
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Rename gives a file, or a directory that is synced, its name. It replaces no device.
func Rename(from, to string) error {
	if special(to) {
		return fmt.Errorf("write %s: it is a device or a pipe, and not a file", to)
	}
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(to))
}

// Remove removes path; that it is gone already is fine, also with its directory.
func Remove(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := SyncDir(filepath.Dir(path)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// SyncDir makes what was created, renamed or removed in dir last.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("sync directory: %w", err)
	}
	if err := errors.Join(d.Sync(), d.Close()); err != nil {
		return fmt.Errorf("sync directory %s: %w", dir, err)
	}
	return nil
}
