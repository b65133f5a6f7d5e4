package backups

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/model"
)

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

// discard deletes a backup that is marked as partial. It needs no free space. The caller holds the lock.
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
