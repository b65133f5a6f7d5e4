package backup

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

const (
	directory = "backups" // in the data directory
	suffix    = ".backup"
	manual    = "manual-" // name prefixes, by what triggered the backup
	automatic = "auto-"
	scheduled = "scheduled-"
	// automaticKept is the number of automatic backups that a member retains.
	automaticKept = 10
)

// isBackup reports whether name is a valid backup name. A valid name cannot escape the directory.
func isBackup(name string) bool {
	known := strings.HasPrefix(name, manual) || strings.HasPrefix(name, automatic) || strings.HasPrefix(name, scheduled)
	return known && strings.HasSuffix(name, suffix) && filepath.Base(name) == name
}

// files stores the backups on this member.
type files struct {
	dataDir string

	mu    sync.Mutex // guards clean; never held during a write, which may be a slow fetch
	clean bool       // temporary files from a crash have been removed
}

func (f *files) path(name string) string { return filepath.Join(f.dataDir, directory, name) }

// write stores a backup atomically, and prunes old ones.
func (f *files) write(name string, fill func(io.Writer) error) (size int64, err error) {
	if err := f.ready(); err != nil {
		return 0, err
	}
	if err := durable.Write(f.path(name), 0o600, fill); err != nil {
		return 0, err
	}
	info, err := os.Stat(f.path(name))
	if err != nil {
		return 0, err
	}
	return info.Size(), f.prune(name)
}

// ready creates the directory. The first call also removes temporary files left by a crash; later calls must
// not, because other writes may be in progress.
func (f *files) ready() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := os.MkdirAll(f.path(""), 0o700); err != nil {
		return err
	}
	if err := durable.SyncDir(f.dataDir); err != nil {
		return err
	}
	if f.clean {
		return nil
	}
	entries, err := os.ReadDir(f.path(""))
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") || !strings.HasSuffix(e.Name(), ".tmp") {
			continue
		}
		if err := os.Remove(f.path(e.Name())); err != nil {
			return err
		}
	}
	f.clean = true
	return nil
}

// prune removes the oldest automatic backups. It never removes the one just written, which looks oldest if
// the clock was set back.
func (f *files) prune(written string) error {
	names, err := f.names()
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, automatic) })
	for i := 0; i < len(names)-automaticKept; i++ {
		if names[i] == written {
			continue
		}
		if err := durable.Remove(f.path(names[i])); err != nil {
			return err
		}
	}
	return nil
}

// names returns the names of all backups, oldest first within each kind.
func (f *files) names() (names []string, err error) {
	all, err := os.ReadDir(f.path(""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range all {
		if isBackup(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// list returns each backup's metadata. An unreadable backup is listed with its name and the error.
func (f *files) list() ([]model.Backup, error) {
	names, err := f.names()
	all := []model.Backup{}
	for _, name := range names {
		b, err := peek(f.path(name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // removed meanwhile
		}
		if err != nil {
			b.Reason = "it cannot be read: " + err.Error()
		}
		b.Name = name
		all = append(all, b)
	}
	return all, err
}

func peek(path string) (b model.Backup, err error) {
	f, err := os.Open(path)
	if err != nil {
		return b, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return b, err
	}
	h, sum, err := export.PeekBackup(f, info.Size())
	return model.Backup{Made: h.Made, By: h.By, Version: h.Version, Index: h.Index, Size: info.Size(), SHA256: sum, Reason: h.Reason}, err
}

// open opens a backup after verifying it.
func (f *files) open(name string) (io.ReadCloser, int64, error) {
	if !isBackup(name) {
		return nil, 0, noBackup(name, nil)
	}
	file, err := openVerified(f.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, noBackup(name, nil)
	}
	if err != nil {
		return nil, 0, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, info.Size(), nil
}

// openVerified opens a backup file, verifies all of it, and rewinds it.
func openVerified(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	_, err = export.ReadBackup(f, func(model.BackupHeader, export.Record) error { return nil })
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (f *files) drop(name string) error {
	if _, err := os.Stat(f.path(name)); !isBackup(name) || errors.Is(err, fs.ErrNotExist) {
		return noBackup(name, nil)
	}
	return durable.Remove(f.path(name))
}

func noBackup(name string, unanswered []string) error {
	if len(unanswered) > 0 {
		return model.Problemf(model.Unavailable, "no member that answers has the backup %q: %s", name, strings.Join(unanswered, "; ")).About("backups", name)
	}
	return model.Problemf(model.NotFound, "there is no backup %q: `theseus backup list` lists the backups", name).About("backups", name)
}
