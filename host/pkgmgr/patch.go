package pkgmgr

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// Repository returns the directory for the debs of an offline patch.
func (p Patch) Repository() string { return p.File("repository") }

// ReadFixes reads and remembers the CVE ids of changes, until ctx ends. With fetch, it downloads the debs that p lacks.
// The ids are valid even after an error, which says that they were not remembered.
func (p Patch) ReadFixes(ctx context.Context, changes []model.PackageChange, fetch bool) ([]model.Fixes, error) {
	if len(changes) == 0 {
		return nil, nil
	}
	known := RememberedCVEs()
	read, err := p.Manager.ReadFixes(ctx, p, changes, known, fetch)
	if err != nil && ctx.Err() != nil {
		return known.Fixes(changes), nil
	}
	if err != nil {
		read = CVEReadings{FailedCVEReading(changes, err)}
	}
	return read.Fixes(changes), known.Replace(changes, read)
}

// Patch is the directory of one patch. It holds a copy of the package lists and the downloads,
// so that a later refresh cannot change what is installed.
type Patch struct {
	Dir     string
	Manager Manager
}

// File returns the path of a file in the patch's directory.
func (p Patch) File(name string) string { return filepath.Join(p.Dir, name) }

// Begun reports whether installer.Advance has started the package manager.
func (p Patch) Begun() bool { return disk.Exists(p.File("attempt.1")) }

// Tidy removes the lists, their sources and the downloads.
func (p Patch) Tidy() (err error) {
	for _, name := range []string{"debs", "repository", "lists", "sources", "pkgcache.bin", "srcpkgcache.bin"} {
		err = errors.Join(err, os.RemoveAll(p.File(name)))
	}
	return err
}

// Succeeded reports whether the installation has finished without an error.
func (p Patch) Succeeded() bool { return disk.Exists(p.File("succeeded")) }

// presentFile names the packages that had their frozen version before the installation began, one on each line.
const presentFile = "present"

// NotePresent writes presentFile, unless the installation has begun.
func (p Patch) NotePresent(installed Versions, changes []model.PackageChange) error {
	if p.Begun() {
		return nil
	}
	var names []byte
	for _, one := range changes {
		if installed.Has(one) {
			names = append(names, one.Name+"\n"...)
		}
	}
	return durable.WriteBytes(p.File(presentFile), 0o644, names)
}

// Changed returns the changes that the installation has made, fully or in part. It leaves out those that an
// operator has made since the freeze.
func (p Patch) Changed(ctx context.Context, changes []model.PackageChange) ([]model.PackageChange, error) {
	names, err := os.ReadFile(p.File(presentFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	present := strings.Fields(string(names))
	installed, err := p.Manager.Versions(ctx)
	return lists.Without(changes, func(one model.PackageChange) bool {
		return !installed.Has(one) || slices.Contains(present, one.Name)
	}), err
}

const buildsFile = "builds.json"

// NotePlan records the builds and the withheld updates of the whole upgrade.
func (p Patch) NotePlan(t Transaction) error {
	if err := disk.WriteJSON(p.File(buildsFile), t.Builds); err != nil {
		return err
	}
	return p.AddWithheld(t.Withheld)
}

// Builds returns those that NotePlan has recorded. An undo has none, and nor has the patch of an older root helper.
func (p Patch) Builds() (patch.Builds, error) {
	return disk.ReadOptional[patch.Builds](p.File(buildsFile))
}

// Sources returns model.HostWork.Sources for changes.
func (p Patch) Sources(ctx context.Context, changes []model.PackageChange) (sources map[string]string, err error) {
	builds, err := p.Builds()
	installed := p.Manager.Builds(ctx)
	for _, one := range changes {
		if source := cmp.Or(builds[one.Name], installed[system.BareName(one.Name)]).Source; source != "" && source != one.Name {
			if sources == nil {
				sources = map[string]string{}
			}
			sources[one.Name] = source
		}
	}
	return sources, err
}

// CheckFree returns an error with the remedy if dir has less free space than the updates need.
func CheckFree(dir string, needed int64, remedy string) error {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return fmt.Errorf("find the free space of %s: %w", dir, err)
	}
	if free := int64(fs.Bavail) * int64(fs.Bsize); free < needed {
		return fmt.Errorf("the updates need %d MiB in %s, but only %d MiB are free: %s", needed>>20+1, dir, free>>20, remedy)
	}
	return nil
}

// UndoRecord is the file of an undo that holds its part of the undo.Kept.
const UndoRecord = "undo.json"

// IsUndo reports whether p was resolved as an undo.
func (p Patch) IsUndo() bool { return disk.Exists(p.File(UndoRecord)) }
