package backups

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/model"
)

// Delete implements host.Backups.
func Delete(service records.Service, names []string) error {
	s := store{service}
	for _, name := range names {
		if !ownName.MatchString(name) {
			return host.Refused("%.64q is not the name of a backup", name)
		}
		r, err := disk.ReadJSON[Record](s.record(name))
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

// Sweep deletes the partial backups that a crash has left. It does nothing while a backup is being made.
func Sweep(ctx context.Context, service records.Service) error {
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

// discard deletes a backup that is marked as partial. It needs no free space.
func (s store) discard(name string) error {
	if err := removeTree(s.dir(name)); err != nil {
		return fmt.Errorf("delete the partial backup %s by hand: %w", s.dir(name), err)
	}
	return durable.Remove(s.partial(name))
}

// removeTree is os.RemoveAll, also for a user other than root whose copy has read-only directories.
func removeTree(dir string) error {
	err := os.RemoveAll(dir)
	if !errors.Is(err, fs.ErrPermission) || os.Geteuid() == 0 {
		return err
	}
	filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			os.Chmod(path, 0o700) // RemoveAll reports a directory that stays closed
		}
		return nil
	})
	return os.RemoveAll(dir)
}
