package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// MakeScheduled makes and verifies a scheduled backup, and has a second member copy it. The caller records it
// separately from the other backups, so that a scheduled backup never displaces them.
func (k *Keeper) MakeScheduled(ctx context.Context) (model.Backup, error) {
	if err := k.Cluster.ReadIndex(ctx); err != nil {
		return model.Backup{}, err
	}
	p, err := k.Look()
	if err != nil {
		return model.Backup{}, err
	}
	b, err := k.write(scheduled, "scheduled", rollout.ByItself)
	if err != nil {
		return b, fmt.Errorf("make a backup: %w", err)
	}
	f, err := openVerified(k.files.path(b.Name))
	if err != nil {
		return b, errors.Join(fmt.Errorf("verify the new backup: %w", err), k.files.drop(b.Name))
	}
	f.Close() // read-only, so the error does not matter
	k.copy(ctx, p, &b)
	return b, nil
}

// PruneScheduled removes this member's scheduled backups that the records no longer retain. It
// leaves those that are newer than the last recorded one, unreadable, or of another cluster.
func (k *Keeper) PruneScheduled() error {
	var record fsm.ScheduledBackups
	var cluster model.Cluster
	err := k.Records.View(func(v *fsm.View) (err error) {
		if record, err = v.ScheduledBackups(); err == nil {
			cluster, err = v.Cluster()
		}
		return err
	})
	if err != nil || record.Last == nil {
		return err
	}
	names, err := k.files.names()
	for _, name := range names {
		if !strings.HasPrefix(name, scheduled) || slices.Contains(record.Kept, name) {
			continue
		}
		if h, ok := headerOf(k.files.path(name)); !ok || h.Cluster != cluster.ID || h.Index > record.Last.Index {
			continue
		}
		if failed := durable.Remove(k.files.path(name)); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// headerOf returns a backup's header, if the file is readable.
func headerOf(path string) (h model.BackupHeader, ok bool) {
	f, err := os.Open(path)
	if err != nil {
		return h, false
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return h, false
	}
	h, _, err = export.PeekBackup(f, info.Size())
	return h, err == nil
}
