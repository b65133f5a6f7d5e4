package dnf

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// This file has what an undo needs from dnf before the patch begins.

// DatabaseKey changes with the installed packages.
func DatabaseKey() string { return disk.FilesKey(databaseFiles()...) }

// listOptions makes dnf read the lists of a patch without the network. A patch without lists stands for the host's present ones.
func listOptions(p pkgmgr.Patch) []string {
	if !disk.Exists(p.File("lists")) {
		return slices.Clone(cached)
	}
	return append(frozenOptions(p), "--cacheonly")
}

// Available is an rpm in a repository.
type Available struct {
	Source   string
	Size     int64 // of the installed files
	FileSize int64
	built    string // to the minute
}

// Repositories holds the rpms of some packages by their Spec. Several repositories may have the same version.
type Repositories map[string][]Available

// Has reports whether a repository seems to have the very build that is installed. Only its download can prove that.
func (r Repositories) Has(h Header) bool {
	built := h.Built.UTC().Format("2006-01-02 15:04")
	return slices.ContainsFunc(r[Spec(h.Name, h.Version)], func(a Available) bool { return a.built == built })
}

// Update returns the rpm of a change, or the zero value.
func (r Repositories) Update(one model.PackageChange) Available {
	if all := r[Spec(one.Name, one.To)]; len(all) > 0 {
		return all[0]
	}
	return Available{}
}

var availableRow = lazyregexp.New(`(?m)^(\S+) (\w+) (?:0:)?(\S+) (\d+) (\d+) (\S+ \S+) (?:` + sourceRPM + `)?`)

// ReadRepositories returns all versions of the packages in changes, also those that excludes and version locks hide.
func ReadRepositories(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) (Repositories, error) {
	const format = "--queryformat=%{name} %{arch} %{epoch}:%{version}-%{release} %{installsize} %{downloadsize} %{buildtime} %{sourcerpm}"
	args := slices.Concat(listOptions(p), unlocked, []string{"--quiet", "repoquery", format})
	for _, one := range changes {
		name, _, _ := strings.Cut(one.Name, ":")
		args = append(args, name)
	}
	out, err := pkgmgr.Run(ctx, "dnf", args...)
	all := Repositories{}
	for _, m := range availableRow.FindAllStringSubmatch(out, -1) {
		if spec := Spec(rpmName(m[1], m[2]), m[3]); m[2] != "src" {
			all[spec] = append(all[spec], Available{Size: integer(m[4]), FileSize: integer(m[5]), built: m[6], Source: m[7]})
		}
	}
	return all, err
}

// Effects describes the installation of some updates.
type Effects struct {
	Changed    []string          // the names of the updates, and of the other packages that they need changed
	Beside     []string          // those that are installed beside their old versions, as kernels are
	Successors map[string]string // by the name of an obsoleted package
}

// EffectsOf asks dnf what it would do to install only a part of the changes of a patch.
func EffectsOf(ctx context.Context, p pkgmgr.Patch, changes, part []model.PackageChange) (Effects, error) {
	var specs []string
	for _, one := range part {
		if one.To != pkgmgr.Replaced {
			specs = append(specs, Spec(one.Name, one.To))
		}
	}
	if len(specs) == 0 {
		return Effects{}, nil
	}
	options := []string{"--setopt=install_weak_deps=0", "--setopt=multilib_policy=best", "install"}
	t, err := resolveRPMs(ctx, nil, slices.Concat(listOptions(p), onlyVersions(changes), options, specs))
	e := Effects{Successors: map[string]string{}}
	for _, one := range changes {
		if t.Version(one.Name) != "" {
			e.Changed = append(e.Changed, one.Name)
		}
		if one.From != "" && slices.Contains(t.added, one.Name) {
			e.Beside = append(e.Beside, one.Name)
		}
		for replaced, successor := range t.replacers {
			if successor == label(one.Name, one.To) {
				e.Successors[replaced] = one.Name
			}
		}
	}
	return e, err
}

// DownloadInstalled fetches the rpms of installed packages into dir, as far as the repositories of a patch have them.
func DownloadInstalled(ctx context.Context, p pkgmgr.Patch, packages []Header, dir string) error {
	if len(packages) == 0 {
		return nil
	}
	args := slices.Concat(frozenOptions(p), unlocked, downloadOptions(dir), []string{"reinstall"})
	for _, h := range packages {
		args = append(args, h.Label())
	}
	_, err := pkgmgr.Run(ctx, "dnf", args...)
	return err
}

func downloadOptions(dir string) []string {
	return []string{"--assumeyes", "--quiet", "--setopt=keepcache=1", "--downloadonly", "--downloaddir=" + dir}
}

// CopyUpdates puts the rpms of a downloaded patch into dir.
func CopyUpdates(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange, dir string) error {
	files, _ := filepath.Glob(p.File("lists/*/packages/*.rpm")) // the pattern is valid
	for _, file := range files {
		os.Link(file, filepath.Join(dir, filepath.Base(file))) // dnf fetches what is missing, as from a local repository
	}
	_, err := pkgmgr.Run(ctx, "dnf", append(Manager{}.upgradeArgs(p, changes), downloadOptions(dir)...)...)
	return err
}
