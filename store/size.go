package store

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/store/raftlog"
)

// Size is a member's disk usage and capacity, in bytes.
type Size struct {
	Records  int64
	Log      int64
	Archives int64 // including uploads in progress
	Free     int64 // available to an unprivileged process
	Disk     int64
}

// SizeOf measures the store in a directory without opening its files.
func SizeOf(home string) (size Size, err error) {
	var at unix.Statfs_t
	if err := unix.Statfs(home, &at); err != nil {
		return size, fmt.Errorf("inspect the file system of %s: %w", home, err)
	}
	size.Free, size.Disk = int64(at.Bavail)*at.Bsize, int64(at.Blocks)*at.Bsize
	if size.Log, err = raftlog.SizeOf(home); err != nil {
		return size, fmt.Errorf("measure the log: %w", err)
	}
	err = filepath.WalkDir(filepath.Join(home, stateDir), func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return ignoreNotExist(err)
		}
		info, err := e.Info()
		switch {
		case err != nil:
			return ignoreNotExist(err)
		case e.Name() == recordsFile:
			size.Records += info.Size()
		case e.Name() != currentFile:
			size.Archives += info.Size()
		}
		return nil
	})
	if err != nil {
		return size, fmt.Errorf("measure the records and archives: %w", err)
	}
	return size, nil
}

// ignoreNotExist ignores the error for a file that was deleted while its directory was read.
func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
