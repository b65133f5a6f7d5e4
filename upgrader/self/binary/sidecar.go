package binary

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/strictjson"
)

// The code in sidecar*.go manages the files beside a binary, named ".<base>.<kind>": the next binary, the
// previous one, and the records of a swap. They belong to the binary's owner. They share its
// directory because only a rename within one directory is sure to be atomic.

// SidecarVersion is the format version of every sidecar record.
const SidecarVersion = 1

// Sidecars gives access to the sidecar files of one binary.
type Sidecars struct {
	Executable string // its absolute path, symlinks resolved
}

// RunningSidecars returns the Sidecars of the running binary, which may have been replaced or removed since it
// started.
func RunningSidecars() (Sidecars, error) {
	// os.Executable strips the " (deleted)" that the kernel appends after another file is renamed over the
	// binary.
	path, err := os.Executable()
	if err != nil {
		return Sidecars{}, fmt.Errorf("find the running executable: %w", err)
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return Sidecars{path}, nil
}

// Dir returns the binary's directory.
func (f Sidecars) Dir() string { return filepath.Dir(f.Executable) }

// Path returns the path of the sidecar file of this kind.
func (f Sidecars) Path(kind string) string {
	return filepath.Join(f.Dir(), "."+filepath.Base(f.Executable)+"."+kind)
}

// Previous returns the path of the previous binary, which a rollback restores.
func (f Sidecars) Previous() string { return f.Path("previous") }

// Next returns the path at which the binary with this image (sha256:<hex>) waits for the swap.
func (f Sidecars) Next(image string) string {
	short := strings.TrimPrefix(image, ImagePrefix)
	return f.Path("next-" + short[:min(12, len(short))])
}

// Part creates a temporary file, to be renamed once complete.
func (f Sidecars) Part() (*os.File, error) {
	return os.CreateTemp(f.Dir(), filepath.Base(f.Path("part-*")))
}

// Temp writes raw to a synced temporary file and returns its path.
func (f Sidecars) Temp(raw []byte) (path string, err error) {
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

// Write atomically replaces the file of this kind with record. Only the owner may read it.
func (f Sidecars) Write(kind string, record any) error {
	raw, err := json.MarshalIndent(record, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", f.Path(kind), err)
	}
	tmp, err := f.Temp(append(raw, '\n'))
	if err != nil {
		return fmt.Errorf("write %s: %w", f.Path(kind), err)
	}
	if err := os.Rename(tmp, f.Path(kind)); err != nil {
		os.Remove(tmp)
		return fmt.Errorf("write %s: %w", f.Path(kind), err)
	}
	return durable.SyncDir(f.Dir())
}

// Read decodes the file of this kind into record; found is false if there is none. Another version, an
// unknown field or trailing data is an error, so that a partly understood record is never acted on.
func (f Sidecars) Read(kind string, record any) (found bool, err error) {
	raw, err := os.ReadFile(f.Path(kind))
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	if err == nil {
		err = strictjson.DecodeVersion(raw, SidecarVersion, record)
	}
	if err != nil {
		return false, fmt.Errorf("read %s: %w", f.Path(kind), err)
	}
	return true, nil
}

// Drop removes one file, if it is there.
func (f Sidecars) Drop(kind string) error {
	err := os.Remove(f.Path(kind))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("remove %s: %w", f.Path(kind), err)
	}
	return durable.SyncDir(f.Dir())
}

// Sweep removes the files that match pattern (a kind, or a prefix followed by "*"), except the paths in keep.
// It avoids filepath.Glob because the directory's name may contain metacharacters.
func (f Sidecars) Sweep(pattern string, keep []string) error {
	entries, err := os.ReadDir(f.Dir())
	if err != nil {
		return fmt.Errorf("remove leftover files beside the executable: %w", err)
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

// lockLimit is longer than copying a binary takes. The wait must be bounded: any user who can read the
// directory can lock it, and the member may be out of service meanwhile.
const lockLimit = 30 * time.Second

// Locked runs do while holding the lock on the directory.
func (f Sidecars) Locked(do func() error) error {
	d, err := os.Open(f.Dir())
	if err != nil {
		return fmt.Errorf("lock the directory of the executable: %w", err)
	}
	defer d.Close()
	if err := durable.Lock(context.Background(), d, lockLimit); err != nil {
		return fmt.Errorf("lock the directory of the executable: %w", err)
	}
	return do()
}
