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

// Write atomically replaces path with the output of fill. It uses the temporary file ".<base>.tmp" in the
// same directory, and overwrites one left by a crash. Concurrent writers take turns. A device or pipe is
// written to directly, because replacing /dev/null with a file would break the host.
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
	if errors.As(err, new(*os.LinkError)) { // the rename itself failed, so tmp still exists
		err = errors.Join(err, os.Remove(tmp))
	}
	return err
}

// special reports whether path is a device or pipe that must not be replaced. That includes every entry of
// /dev, because a link such as /dev/stdout may point to a regular file.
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

// WriteBytes is like Write for a byte slice.
func WriteBytes(path string, mode fs.FileMode, data []byte) error {
	return Write(path, mode, func(w io.Writer) error {
		_, err := io.Copy(w, bytes.NewReader(data))
		return err
	})
}

// Create writes and syncs a file in place. It is not atomic: use it for a file that is renamed afterwards.
func Create(path string, mode fs.FileMode, fill func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	err = fill(f)
	if err == nil {
		err = f.Chmod(mode) // an existing file would keep its old mode
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Rename renames a file or a synced directory, and syncs the target's parent. It refuses to replace a device
// or pipe.
func Rename(from, to string) error {
	if special(to) {
		return fmt.Errorf("write %s: it is a device or a pipe, not a regular file", to)
	}
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(to))
}

// Remove removes path and syncs its directory. It is not an error if either does not exist.
func Remove(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := SyncDir(filepath.Dir(path)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// SyncDir syncs dir, which makes creations, renames and removals in it durable.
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
