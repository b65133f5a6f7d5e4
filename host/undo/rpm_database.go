package undo

import (
	"cmp"
	"context"
	"slices"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/os/rpm"
)

// rpmDatabase is the database of a host with dnf.
type rpmDatabase struct {
	key     string                  // see dnf.DatabaseKey
	builds  map[string][]dnf.Header // by name, the highest version first
	damaged map[string]bool         // see noteDamage
	locks   dnf.Locks
}

// readRPMDatabase reads the files and the relationships only of the named packages.
func readRPMDatabase(ctx context.Context, names []string) (rpmDatabase, error) {
	db := rpmDatabase{key: dnf.DatabaseKey(), builds: map[string][]dnf.Header{}, damaged: map[string]bool{}, locks: dnf.ReadLocks()}
	all, err := dnf.Installed(ctx)
	if err != nil {
		return db, err
	}
	var named []dnf.Header
	for _, h := range all {
		if slices.Contains(names, h.Name) {
			named = append(named, h)
		} else {
			db.builds[h.Name] = append(db.builds[h.Name], h)
		}
	}
	if named, err = dnf.Detailed(ctx, named); err != nil {
		return db, err
	}
	for _, h := range named {
		db.builds[h.Name] = append(db.builds[h.Name], h)
	}
	for _, builds := range db.builds {
		slices.SortFunc(builds, func(a, b dnf.Header) int { return rpm.Compare(b.Version, a.Version) })
	}
	return db, nil
}

// noteDamage finds the package that an interrupted transaction was unpacking. rpm records a package only after its files, so
// the database has just the old version. Other packages in two versions are the sign of such an interruption.
func (db rpmDatabase) noteDamage(ctx context.Context, packages []keptPackage) {
	if !slices.ContainsFunc(packages, func(one keptPackage) bool { return one.Secured && len(db.builds[one.Name]) > 1 }) {
		return
	}
	for _, one := range packages {
		if h := db.header(one.Name); one.File != "" && h.Version == one.From {
			_, err := pkgmgr.Run(ctx, "rpm", "--verify", "--nodeps", "--noscripts", "--noconfig", "--noghost", h.Label())
			db.damaged[one.Name] = err != nil
		}
	}
}

// header returns the highest installed version, or the zero value.
func (db rpmDatabase) header(name string) dnf.Header {
	if len(db.builds[name]) == 0 {
		return dnf.Header{}
	}
	return db.builds[name][0]
}

func (db rpmDatabase) versions() pkgmgr.Versions {
	versions := pkgmgr.Versions{}
	for name := range db.builds {
		versions[name] = db.header(name).Version
	}
	return versions
}

// finished also holds for a package that is not installed, since rpm leaves no trace of it.
func (db rpmDatabase) finished(name string) bool {
	return len(db.builds[name]) <= 1 && !db.damaged[name]
}

func (db rpmDatabase) whyHeld(one keptPackage) string {
	old := dnf.Header{Name: one.Name, Version: one.From, Arch: one.Old.Arch}
	if db.locks.Forbid(db.header(one.Name), old) {
		return "locked; `dnf versionlock delete` allows the undo"
	}
	return ""
}

func (db rpmDatabase) source(name string) string { return cmp.Or(db.header(name).Source, name) }

func (db rpmDatabase) files(name string) (all []apt.PackageFile) {
	for _, file := range db.header(name).Files {
		all = append(all, apt.PackageFile{Path: file, Place: file})
	}
	return all
}

// modes returns the result of modeOf for the files of a package, other than its configuration.
func (db rpmDatabase) modes(name string) map[string]string {
	h := db.header(name)
	modes := map[string]string{}
	for _, file := range h.Files {
		if mode := modeOf(file); mode != "" && !slices.Contains(h.Config, file) {
			modes[file] = mode
		}
	}
	return modes
}

func (db rpmDatabase) wantedBy(packages []string, name string) bool {
	provided := func(capability string) bool { return slices.Contains(db.header(name).Provides, capability) }
	return slices.ContainsFunc(packages, func(other string) bool { return slices.ContainsFunc(db.header(other).Wants, provided) })
}
