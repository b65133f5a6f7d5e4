package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

const (
	keptRPMs  = "/rpms/"     // the old and the new rpms; the new ones are the next patch's way back
	downloads = "/downloads" // exists only during Keep
)

// foundation matches the source packages that no undo touches on a host with dnf. The configuration files of setup
// are shared by all packages: /etc/passwd, for example, has the accounts of those that stay.
var foundation = lazyregexp.New(`^(glibc|rpm|dnf|libdnf|dnf-plugins-core|selinux-policy|dbus|dbus-broker|setup)$`)

const foundationStays = "glibc, rpm, dnf, dbus, setup and the SELinux policy stay installed, " +
	"since their downgrade can damage the system"

// rpmKeeper fills the directory of a way back on a host with dnf. It repacks nothing.
type rpmKeeper struct {
	Kept
	patch   pkgmgr.Patch
	dir     string
	old     rpmDatabase
	offered dnf.Repositories
}

func (w rpmKeeper) keep(ctx context.Context, c system.Config, programs []string) (err error) {
	if w.old, err = readRPMDatabase(ctx, system.NamesOf(w.changes())); err != nil {
		return err
	}
	if w.offered, err = dnf.ReadRepositories(ctx, w.patch, w.changes()); err != nil {
		return err
	}
	if err := w.judge(ctx, runningPrograms(programs)); err != nil {
		return err
	}
	w.markSets(w.source)
	w.fitInto(filepath.Dir(w.patch.Dir), w.size, w.space)
	failure := w.fetch(ctx)
	modes := map[string]map[string]string{}
	for _, one := range w.updates() {
		if err := w.secure(ctx, one, failure); err != nil {
			one.Stays = "the old version cannot be kept: " + err.Error()
		} else if w.Run != "" {
			modes[one.Name] = w.old.modes(one.Name)
		}
	}
	if err := w.markNeeded(ctx); err != nil {
		return err
	}
	secured := w.going()
	for _, one := range secured {
		one.Secured = true
	}
	if err := w.reserve(w.dir, w.size); err != nil {
		return err
	}
	w.applyDoubts(c)
	if len(w.going()) < len(secured) {
		if err := w.markNeeded(ctx); err != nil {
			return err
		}
	}
	return writeJSON(w.dir+keptModes, modes)
}

// changes returns those of the patch.
func (k Kept) changes() (all []model.PackageChange) {
	for _, one := range k.Packages {
		all = append(all, one.PackageChange)
	}
	return all
}

// judge describes the old versions, and makes those stay whose undo is not known to be safe.
func (w rpmKeeper) judge(ctx context.Context, running map[string]bool) error {
	whole, err := dnf.EffectsOf(ctx, w.patch, w.changes(), w.changes())
	if err != nil {
		return err
	}
	for _, one := range w.going() {
		if h := w.old.header(one.Name); h.Name != "" {
			one.Old = deb.Package{Name: system.BareName(h.Name), Version: h.Version, Arch: h.Arch, Source: h.Source}
			one.Conffiles = h.Config
		}
		one.Unoffered = len(w.offered[dnf.Spec(one.Name, one.From)]) == 0
		one.Successor = whole.Successors[one.Name]
		step := one.PackageChange
		if one.Successor != "" { // a renamed daemon takes the data over
			step.To = w.change(one.Successor).To
		}
		one.Stays, one.Doubt = whyUnsafe(step, w.old.files(one.Name), running)
		switch {
		case one.Stays != "":
		case foundation.MatchString(w.source(one.Name)):
			one.Stays = foundationStays
		case slices.Contains(whole.Beside, one.Name):
			one.Stays = "it is installed beside its old version, as a kernel is"
		}
	}
	return nil
}

// source returns the source package after the patch.
func (w rpmKeeper) source(name string) string {
	return cmp.Or(w.offered.Update(w.change(name)).Source, w.old.source(name))
}

// change takes the name of a package of the patch.
func (w rpmKeeper) change(name string) model.PackageChange {
	i := slices.IndexFunc(w.Packages, func(one keptPackage) bool { return one.Name == name })
	return w.Packages[i].PackageChange
}

// markNeeded makes the packages stay that dnf would change to install those that stay.
func (w rpmKeeper) markNeeded(ctx context.Context) error {
	var asked int // the number of staying packages that need no further ones
	for {
		w.markSets(w.source)
		var staying []model.PackageChange
		for _, one := range w.Packages {
			if one.Stays != "" {
				staying = append(staying, one.PackageChange)
			}
		}
		if len(staying) == asked || len(w.going()) == 0 {
			return nil
		}
		effects, err := dnf.EffectsOf(ctx, w.patch, w.changes(), staying)
		if err != nil {
			return err
		}
		asked = len(staying)
		for _, one := range w.going() {
			if slices.Contains(effects.Changed, one.Name) {
				one.Stays = "the packages that stay need its new version"
				asked++
			}
		}
	}
}

func (w rpmKeeper) size(one *keptPackage) int64 { return w.old.header(one.Name).Size }

// space returns the bytes that the kept rpms and the installation may take.
func (w rpmKeeper) space() int64 {
	var size, largest int64
	for _, one := range w.Packages {
		next := w.offered.Update(one.PackageChange)
		largest = max(largest, next.Size)
		size += next.FileSize
		if system.IsNew(one.PackageChange) {
			size += next.Size
		} else if one.Stays == "" {
			size += w.size(&one) // an rpm may not compress
		}
	}
	for _, reserved := range w.reserves(w.size) {
		size += reserved
	}
	return size + largest + apt.SpareSpace
}

// rpmFile returns the place of an rpm in the directory of a way back. A repository may use any name for the file.
func rpmFile(name, version string) string {
	return keptRPMs + strings.ReplaceAll(dnf.Spec(name, version), ":", "%3a") + ".rpm"
}

// keptRPM returns the rpm of a version from a kept patch, or "".
func keptRPM(name, version string) string {
	for _, d := range keptDirs() {
		if file := d.file(rpmFile(name, version)); disk.Exists(file) {
			return file
		}
	}
	return ""
}

// fetch gets the new rpms, and the old ones that still exist. After an error it has some of them.
func (w rpmKeeper) fetch(ctx context.Context) error {
	if w.Run == "" {
		return nil
	}
	for _, name := range []string{keptRPMs, downloads} {
		if err := os.Mkdir(w.dir+name, 0o700); err != nil {
			return err
		}
	}
	defer os.RemoveAll(w.dir + downloads)
	var wanted []dnf.Header
	for _, one := range w.updates() {
		h := w.old.header(one.Name)
		file := keptRPM(one.Name, one.From)
		linked := file != "" && h.CameFrom(ctx, file) && os.Link(file, w.dir+rpmFile(one.Name, one.From)) == nil
		if !linked && len(w.offered[dnf.Spec(one.Name, one.From)]) > 0 {
			wanted = append(wanted, h)
		}
	}
	failure := dnf.DownloadInstalled(ctx, w.patch, wanted, w.dir+downloads)
	dnf.CopyUpdates(ctx, w.patch, w.changes(), w.dir+downloads) // without them, the next patch has the repositories
	files, _ := filepath.Glob(w.dir + downloads + "/*")         // secure reports the missing ones
	for _, file := range files {
		if h, err := dnf.ReadRPM(ctx, file); err == nil && w.involves(h) {
			os.Link(file, w.dir+rpmFile(h.Name, h.Version))
		}
	}
	return failure
}

// involves reports whether a build is the old or the new version of a change. dnf's cache may hold others.
func (k Kept) involves(h dnf.Header) bool {
	return slices.ContainsFunc(k.Packages, func(one keptPackage) bool {
		return one.Name == h.Name && slices.Contains([]string{one.From, one.To}, h.Version)
	})
}

var errNoRPM = errors.New("neither a repository nor a kept patch has the installed build")

// secure checks the old rpm of a package, and copies its configuration. failure is the error of fetch.
func (w rpmKeeper) secure(ctx context.Context, one *keptPackage, failure error) (err error) {
	h := w.old.header(one.Name)
	if w.Run == "" {
		if file := keptRPM(one.Name, one.From); w.offered.Has(h) || h.CameFrom(ctx, file) {
			return nil
		}
		return errNoRPM
	}
	file := rpmFile(one.Name, one.From)
	if !h.CameFrom(ctx, w.dir+file) {
		os.Remove(w.dir + file) // it only frees space
		if failure != nil && w.offered.Has(h) {
			return fmt.Errorf("download its rpm: %w", failure)
		}
		return errNoRPM
	}
	one.File = file
	if one.Digest, _, err = disk.HashFile(w.dir + file); err != nil {
		return err
	}
	return copyConfig(ctx, w.dir, one.Conffiles, time.Time{})
}
