package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

// DeleteBackup implements host.Backups.
func DeleteBackup(ctx context.Context, service records.Service, names []string) error {
	s := store{service}
	unlock, err := s.lock(ctx, records.InstallWait) // or the next probe would join in with SweepBackups
	if err != nil {
		return err
	}
	defer unlock()
	for _, name := range names {
		if !ownName.MatchString(name) {
			return host.Refused("%.64q is not the name of a backup", name)
		}
		r, err := disk.ReadJSON[BackupRecord](s.record(name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if r.Reason == model.BackupForRollback {
			return host.Refused("%s is a rollback's copy: delete it by hand", s.dir(name))
		}
		if err := durable.Rename(s.record(name), s.partial(name)); err != nil {
			return err
		}
		if err := s.discard(name); err != nil {
			return err
		}
	}
	return nil
}

// SweepBackups deletes the partial backups that a crash has left. It does nothing while a backup is being made or deleted.
func SweepBackups(ctx context.Context, service records.Service) error {
	s := store{service}
	if names, err := s.namesWith(partialSuffix); err != nil || len(names) == 0 {
		return err
	}
	unlock, err := s.lock(ctx, 0)
	if model.KindOf(err) == model.Conflict {
		return nil
	}
	if err != nil {
		return err
	}
	defer unlock()
	names, err := s.namesWith(partialSuffix) // a backup may have finished before the lock was taken
	for _, name := range names {
		err = errors.Join(err, s.discard(name))
	}
	return err
}

// discard deletes a backup that is marked as partial. It needs no free space. The caller holds the lock.
func (s store) discard(name string) error {
	if err := removeTree(s.dir(name)); err != nil {
		return fmt.Errorf("the partial backup %s stays (%w): remove the cause, or delete it by hand", s.dir(name), err)
	}
	return durable.Remove(s.partial(name))
}

// removeTree is os.RemoveAll, also for a user other than root whose copy has read-only directories. It refuses a tree
// with a mount point: a command that broke off may have left the service's own data mounted there.
func removeTree(dir string) error {
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return nil // RemoveAll reports the error
		}
		var stat unix.Statx_t
		err = unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, 0, &stat)
		if err == nil && stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0 {
			return fmt.Errorf("%s is a mount point", path)
		}
		if os.Geteuid() != 0 {
			os.Chmod(path, 0o700) // likewise
		}
		return nil
	})
	if err != nil {
		return err
	}
	return os.RemoveAll(dir)
}
