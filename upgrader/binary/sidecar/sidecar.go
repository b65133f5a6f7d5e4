// Package sidecar manages the files beside a binary, named ".<base>.<kind>": the next binary, the
// previous one, and the records of a swap. They belong to the binary's owner. They share its
// directory because only a rename within one directory is sure to be atomic.
package sidecar

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/strictjson"
	"github.com/theseusd/theseus/upgrader/binary/digest"
)

// Version is of every record that is written beside an executable.
const Version = 1

// Files are those beside one executable.
type Files struct {
	Executable string // its absolute path, symlinks resolved
}

// OfRunning are the files beside the executable that this process runs, which may have
// been replaced or removed since.
func OfRunning() (Files, error) {
	// The kernel names the resolved file; os.Executable cuts " (deleted)" off,
	// which the kernel appends once another file was renamed over it.
	path, err := os.Executable()
	if err != nil {
		return Files{}, fmt.Errorf("find the running executable: %w", err)
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return Files{path}, nil
}

// Dir is where they are.
func (f Files) Dir() string { return filepath.Dir(f.Executable) }

// Path is where this one is.
func (f Files) Path(what string) string {
	return filepath.Join(f.Dir(), "."+filepath.Base(f.Executable)+"."+what)
}

// Previous is the path of the kept executable, which a rollback restores.
func (f Files) Previous() string { return f.Path("previous") }

// Next is where the executable with this image (sha256:<hex>) is laid before it is swapped in.
func (f Files) Next(image string) string {
	short := strings.TrimPrefix(image, digest.Prefix)
	return f.Path("next-" + short[:min(12, len(short))])
}

// Part is a new file, to be renamed when it is whole.
func (f Files) Part() (*os.File, error) {
	return os.CreateTemp(f.Dir(), filepath.Base(f.Path("part-*")))
}

// Temp is a synced file with these bytes, to be renamed.
func (f Files) Temp(raw []byte) (path string, err error) {
	part, err := f.Part()
	if err != nil {
		return "", err
	}
	_, err = part.Write(raw)
	if err = errors.Join(err, part.Sync(), part.Close()); err != nil {
		os.Remove(part.Name())
	}
	return part.Name(), err
}

// Write puts record into a file, so that a reader finds the old file or the new one and
// never a part. Only the owner may read it.
func (f Files) Write(what string, record any) error {
	raw, err := json.MarshalIndent(record, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", f.Path(what), err)
	}
	tmp, err := f.Temp(append(raw, '\n'))
	if err != nil {
		return fmt.Errorf("write %s: %w", f.Path(what), err)
	}
	if err := os.Rename(tmp, f.Path(what)); err != nil {
		os.Remove(tmp)
		return fmt.Errorf("write %s: %w", f.Path(what), err)
	}
	return durable.SyncDir(f.Dir())
}

// Read fills record from a file; found is false when there is none. Another version, an
// unknown field or a tail is an error: what cannot be read whole is not acted upon.
func (f Files) Read(what string, record any) (found bool, err error) {
	raw, err := os.ReadFile(f.Path(what))
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	if err == nil {
		err = strictjson.DecodeVersion(raw, Version, record)
	}
	if err != nil {
		return false, fmt.Errorf("read %s: %w", f.Path(what), err)
	}
	return true, nil
}

// Drop removes one file, if it is there.
func (f Files) Drop(what string) error {
	err := os.Remove(f.Path(what))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("remove %s: %w", f.Path(what), err)
	}
	return durable.SyncDir(f.Dir())
}

// Sweep removes the files of this name, or with this beginning if it ends in "*", but for
// the paths in keep. It does not match by filepath.Glob: the directory's name may hold
// characters that a pattern would read.
func (f Files) Sweep(pattern string, keep []string) error {
	entries, err := os.ReadDir(f.Dir())
	if err != nil {
		return fmt.Errorf("sweep beside the executable: %w", err)
	}
	want, prefix := strings.CutSuffix(filepath.Base(f.Path(pattern)), "*")
	var errs []error
	removed := false
	for _, e := range entries {
		path := filepath.Join(f.Dir(), e.Name())
		fits := e.Name() == want || prefix && strings.HasPrefix(e.Name(), want)
		if !fits || slices.Contains(keep, path) {
			continue
		}
		if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			errs = append(errs, err)
		}
		removed = true
	}
	if removed {
		errs = append(errs, durable.SyncDir(f.Dir()))
	}
	return errors.Join(errs...)
}

// lockLimit is longer than it takes to copy an executable. Every user who can read the directory
// can lock it, and a member may be out of service while it waits.
const lockLimit = 30 * time.Second

// Locked runs do while no other process changes what is in this directory.
func (f Files) Locked(do func() error) error {
	d, err := os.Open(f.Dir())
	if err != nil {
		return fmt.Errorf("lock the directory of the executable: %w", err)
	}
	defer d.Close()
	if err := durable.Lock(d, lockLimit); err != nil {
		return fmt.Errorf("lock the directory of the executable: %w", err)
	}
	return do()
}
