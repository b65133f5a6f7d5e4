package installer

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// SetAside returns warnings about the files that a finished installation has kept out of use. A fix may be among them.
func SetAside(ctx context.Context, p pkgmgr.Patch, changed []model.PackageChange) (warnings []string, err error) {
	if p.IsUndo() {
		return undo.ModeWarnings(p, changed)
	}
	attempt, err := os.Stat(p.File("attempt.1"))
	if err != nil {
		return nil, err
	}
	unused, saved := configurationCopies(attempt.ModTime().Add(-time.Nanosecond))
	if len(unused) > 0 {
		warnings = append(warnings, "new configuration is not in use, because the old one has local changes: merge "+natural.List(unused, 5))
	}
	if len(saved) > 0 {
		warnings = append(warnings, "local changes of the configuration are no longer in use: merge "+natural.List(saved, 5))
	}
	diverted := localDiversions()
	if len(diverted) == 0 {
		return warnings, nil
	}
	files, err := p.Manager.Files(ctx, changed)
	diverted = slices.DeleteFunc(diverted, func(file string) bool { return !files[file] })
	if len(diverted) > 0 {
		warnings = append(warnings,
			"a local diversion keeps the update of "+natural.List(diverted, 5)+" out of its place: see `dpkg-divert --list`")
	}
	return warnings, err
}

// configurationCopies returns the files that dpkg, ucf and rpm have left in /etc since a time: new versions that they
// did not use, and edited ones that they replaced or retired.
func configurationCopies(since time.Time) (unused, saved []string) {
	lists := map[string]*[]string{".dpkg-dist": &unused, ".ucf-dist": &unused, ".rpmnew": &unused, ".dpkg-bak": &saved, ".rpmsave": &saved}
	filepath.WalkDir("/etc", func(file string, _ fs.DirEntry, _ error) error { // root can read all that still exists
		if list := lists[filepath.Ext(file)]; list != nil && disk.ChangedAfter(file, since) {
			*list = append(*list, file)
		}
		return nil
	})
	return unused, saved
}

// localDiversions returns the paths at which an administrator has put a file in place of a package's.
func localDiversions() (paths []string) {
	const local = ":" // in place of a package's name
	for entry := range slices.Chunk(strings.Split(disk.ReadText("/var/lib/dpkg/diversions"), "\n"), 3) {
		if len(entry) == 3 && entry[2] == local && disk.Exists(entry[0]) {
			paths = append(paths, entry[0])
		}
	}
	return paths
}
