// Package disk reads, writes and locks the files of a host, and checks who can change them.
package disk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

// CheckRoom returns an error if writing size bytes would leave the disk of dir nearly full.
func CheckRoom(dir string, size int64) error {
	var disk unix.Statfs_t
	if err := unix.Statfs(dir, &disk); err != nil {
		return &os.PathError{Op: "statfs", Path: dir, Err: err}
	}
	const mib = 1 << 20
	free, needed := int64(disk.Bavail)*int64(disk.Bsize)/mib, size/mib+size/mib/8+4
	if disk.Blocks > 0 && free < needed {
		return host.Refused("the disk of %s has %d MiB free, and the package needs %d MiB: free some disk space, and try again", dir, free, needed)
	}
	return nil
}

func Exists(file string) bool {
	_, err := os.Lstat(file)
	return err == nil
}

func IsDir(file string) bool {
	info, err := os.Lstat(file)
	return err == nil && info.IsDir()
}

func IsLink(file string) bool {
	_, err := os.Readlink(file)
	return err == nil
}

func SameLink(link, target string) bool {
	got, _ := os.Readlink(link)
	return got == target
}

// Lock locks a lock file, waiting until ctx ends or the limit has passed. The lock is released when this
// process exits. If the limit passes, the error is a model.Conflict whose text is the busy argument.
func Lock(ctx context.Context, path string, limit time.Duration, busy string) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the service: %w", err)
	}
	switch err = durable.Lock(ctx, f, limit); {
	case err == nil:
		return func() {
			durable.Flock(f, unix.LOCK_UN) // a forked child shares the descriptor until its exec
			f.Close()
		}, nil
	case errors.Is(err, ctx.Err()):
		err = fmt.Errorf("%s: %w", busy, err)
	case errors.Is(err, durable.ErrLocked):
		err = model.Problemf(model.Conflict, "%s: try again when that has ended", busy)
	}
	f.Close()
	return nil, err
}

func Writable(dir string) bool { return unix.Access(dir, unix.W_OK|unix.X_OK) == nil }

// RealPlace resolves the symlinks in a file's parent directories, as far as those exist. It does not resolve
// the file itself.
func RealPlace(file string) string {
	dir, err := filepath.EvalSymlinks(filepath.Dir(file))
	if err != nil && file != "/" {
		dir = RealPlace(filepath.Dir(file))
	}
	return filepath.Join(dir, filepath.Base(file))
}

// AbsoluteRoot returns a root that host paths can be appended to.
func AbsoluteRoot(root string) string {
	if whole, err := filepath.Abs(root); root != "" && err == nil {
		root = whole
	}
	return strings.TrimSuffix(root, "/")
}

func ReadJSON[T any](path string) (value T, err error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return value, err
	}
	if err := json.Unmarshal(raw, &value); err != nil {
		return value, fmt.Errorf("%s is damaged (%w): restore it from a backup of this host", path, err)
	}
	return value, nil
}

// ReadOptional returns the zero value for a missing file.
func ReadOptional[T any](path string) (T, error) {
	value, err := ReadJSON[T](path)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return value, err
}

func WriteJSON[T any](path string, value T) error {
	raw, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return durable.WriteBytes(path, 0o644, append(raw, '\n'))
}

// CheckWritable fails unless this user can create files in dir, or create dir.
func CheckWritable(dir, what string) error {
	for !Exists(dir) {
		dir = filepath.Dir(dir)
	}
	if !Writable(dir) {
		return host.Refused("this user cannot write to %s: %s as root", dir, what)
	}
	return nil
}
