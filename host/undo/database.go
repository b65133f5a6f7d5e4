package undo

import (
	"context"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
)

// database is the host's installed packages at one moment, with the steps of an undo that depend on the package manager.
type database interface {
	// versions returns the packages that are installed, at least in part.
	versions() pkgmgr.Versions
	// finished reports whether a package is installed and configured.
	finished(name string) bool
	// whyHeld returns the reason why root's settings keep a package from going back, or "".
	whyHeld(one keptPackage) string
	// source returns the name of the source package.
	source(name string) string
	// files returns the paths of a package. One that was never unpacked has none.
	files(name string) []apt.PackageFile
	// wantedBy reports whether one of some packages depends on a package, or recommends it.
	wantedBy(packages []string, name string) bool
	// tie makes the packages of k stay that cannot go back without one that stays.
	tie(ctx context.Context, k Kept) error

	// prepare checks that the packages of k can go back, and writes the files and the script of that undo to p.
	prepare(ctx context.Context, p pkgmgr.Patch, c system.Config, k Kept) error
	// prepareForward does the same for the new versions of the chosen packages and of their sources, with those that they need.
	// It returns these changes.
	prepareForward(ctx context.Context, p pkgmgr.Patch, k Kept) ([]model.PackageChange, error)
	// simulate fails if a prepared undo can no longer make its changes.
	simulate(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) error
}

// openDatabase returns a database for the undo of some packages, or nil if the host has none.
func openDatabase(ctx context.Context, c system.Config, packages []keptPackage) (database, error) {
	if dnf.Chosen(c) {
		db, err := readRPMDatabase(ctx, system.NamesOf(Kept{Packages: packages}.changes()))
		db.noteDamage(ctx, packages)
		return db, err
	}
	if !disk.Exists(apt.DpkgStatus) {
		return nil, nil
	}
	return readDatabase(ctx)
}

func (all entries) versions() pkgmgr.Versions {
	versions := pkgmgr.Versions{}
	for name, e := range all {
		if e.Present() {
			versions[name] = e.Version
		}
	}
	return versions
}

func (all entries) whyHeld(one keptPackage) string {
	if all[one.Name].Is("hold") {
		return "held; `apt-mark unhold` allows the undo"
	}
	return ""
}

func (all entries) files(name string) []apt.PackageFile {
	files, _ := all[name].Files() // a package without a list was never unpacked
	return files
}

func (all entries) tie(_ context.Context, k Kept) error {
	k.markTied(all)
	return nil
}

func (all entries) prepare(ctx context.Context, p pkgmgr.Patch, c system.Config, k Kept) error {
	if err := offerOld(ctx, p, c, k); err != nil {
		return err
	}
	if err := all.simulate(ctx, p, k.reversed()); err != nil {
		return err
	}
	return writeUndoScript(p, k, all)
}
