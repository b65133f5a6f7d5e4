package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// The code in backups*.go makes, lists and deletes the backups of a host's services.
//
// A backup is a directory NAME that belongs to the user of the service's commands. Beside it lies the hidden record
// .NAME.json, or the mark .NAME.partial while it is being written or deleted. A directory that has neither is an
// operator's, or that of an earlier release, and is never deleted.

const (
	recordSuffix  = ".json"
	partialSuffix = ".partial"
	lockFile      = ".lock" // held while a backup is made or deleted
	nameLayout    = "20060102T150405Z"
)

// ownName matches the name of a directory that Theseus has made for the backup command.
var ownName = lazyregexp.New(`^\d{8}T\d{6}Z-\d+$`)

// BackupRecord describes a finished backup.
type BackupRecord struct {
	Reason model.BackupReason `json:"reason"`
	Time   time.Time          `json:"time"` // when the command began
	Size   int64              `json:"size"`
	// Version is the version that the host had, and Target that of the package whose command has run.
	Version string `json:"version,omitempty"`
	Target  string `json:"target,omitempty"`
	Cluster string `json:"cluster,omitempty"` // see model.StoredBackup
	OneWay  bool   `json:"one-way,omitempty"` // likewise
}

// store is the directory of a service's backups.
type store struct{ records.Service }

func (s store) dir(name string) string     { return s.Backups() + "/" + name }
func (s store) record(name string) string  { return s.Backups() + "/." + name + recordSuffix }
func (s store) partial(name string) string { return s.Backups() + "/." + name + partialSuffix }

func (s store) lock(ctx context.Context, limit time.Duration) (unlock func(), err error) {
	return disk.Lock(ctx, s.Backups()+"/"+lockFile, limit, "a backup of "+s.Name+" is being made or deleted")
}

// namesWith returns the names of the backups that have a hidden file with the suffix, oldest first.
func (s store) namesWith(suffix string) (names []string, err error) {
	entries, err := os.ReadDir(s.Backups())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		name := strings.TrimSuffix(strings.TrimPrefix(e.Name(), "."), suffix)
		if e.Name() == "."+name+suffix && ownName.MatchString(name) {
			names = append(names, name)
		}
	}
	return names, err
}

// BackupForUndo returns the directory of a backup that an undo may restore.
func BackupForUndo(service records.Service, name string) (string, error) {
	s := store{service}
	if !records.ValidName.MatchString(name) {
		return "", fmt.Errorf("%.64q is not the name of a backup", name)
	}
	if _, err := os.Lstat(s.dir(name)); err != nil {
		return "", fmt.Errorf("the backup is missing: %w", err)
	}
	if disk.Exists(s.partial(name)) {
		return "", fmt.Errorf("the backup %s is incomplete", s.dir(name))
	}
	r, err := disk.ReadOptional[BackupRecord](s.record(name))
	if err != nil {
		return "", err
	}
	if r.Reason == model.BackupForRollback {
		return "", fmt.Errorf("%s is a rollback's copy of the converted data, which no undo restores", s.dir(name))
	}
	return s.dir(name), nil
}

// sizeOf returns the bytes of everything in a directory, apart from directories.
func sizeOf(dir string) (size int64) {
	filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil
		}
		if info, err := d.Info(); err == nil {
			size += info.Size()
		}
		return nil
	})
	return size
}
