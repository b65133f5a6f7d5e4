package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// Keep secures the installed versions of the packages in changes, whose updates must have been downloaded. It completes and
// saves k. If k.Run is "", it only finds out which could be secured. programs are those of the host's services.
func Keep(ctx context.Context, p pkgmgr.Patch, c system.Config, k Kept, changes []model.PackageChange, programs []string) error {
	k.State = keptState(p, c)
	k.Copied = time.Now()
	installed, err := p.Manager.Versions(ctx)
	if err != nil {
		return err
	}
	for _, one := range slices.DeleteFunc(p.Remaining(installed, changes), installed.Has) {
		one.From = installed[one.Name] // another patch may have come between
		k.Packages = append(k.Packages, keptPackage{PackageChange: one})
	}
	w := keeper{Kept: k, patch: p, dir: p.File("kept")}
	if err := w.clear(); err != nil {
		return err
	}
	keep := w.keep
	if p.Manager != (apt.Manager{}) {
		keep = rpmKeeper{Kept: k, patch: p, dir: w.dir}.keep
	}
	if len(k.Packages) > 0 {
		if err := keep(ctx, c, programs); err != nil {
			return fmt.Errorf("keep the old versions: %w", err)
		}
	}
	if k.Run != "" {
		if err := tree.Sync(w.dir); err != nil {
			return err
		}
	}
	return writeJSON(w.dir+KeptRecord, k)
}

// keeper fills the directory of a way back.
type keeper struct {
	Kept
	patch               pkgmgr.Patch
	dir                 string
	old, archived, next entries           // archived is apt's view of the old versions
	downloaded, cached  map[string]string // by package, the new deb in the patch and the old one in apt's cache
}

func (w keeper) clear() error {
	if err := os.RemoveAll(w.dir); err != nil {
		return err
	}
	for _, name := range []string{keptDebs, keptRepack, keptConfig, keptReserve} {
		if err := os.MkdirAll(w.dir+name, 0o700); err != nil {
			return err
		}
	}
	return nil
}

func (w keeper) keep(ctx context.Context, c system.Config, programs []string) error {
	if err := w.read(ctx); err != nil {
		return err
	}
	w.downloaded = w.debsIn(ctx, w.patch.File("debs"), w.next)
	w.cached = w.debsIn(ctx, "/var/cache/apt/archives", w.old)
	running := runningPrograms(programs)
	for _, one := range w.going() {
		var files []apt.PackageFile
		if e := w.old[one.Name]; e.Present() {
			one.Old = e.Package
			files, _ = e.Files() // secure reports the error
		}
		one.Conffiles = slices.Sorted(maps.Keys(w.old[one.Name].Conffiles()))
		one.Stays, one.Doubt = whyUnsafe(one.PackageChange, files, running)
	}
	w.markTied(w.old.with(w.next))
	w.fitInto(filepath.Dir(w.patch.Dir), w.size, w.space)
	w.fetch(ctx)
	modes := map[string]map[string]string{}
	for _, one := range w.updates() {
		var err error
		if modes[one.Name], err = w.secure(ctx, one); err != nil {
			one.Stays = "the old version cannot be kept: " + err.Error()
		}
	}
	w.markTied(w.old.with(w.next))
	manual, err := pkgmgr.Run(ctx, "apt-mark", "showmanual")
	if err != nil {
		return err
	}
	for _, one := range w.going() {
		one.Secured = true
		one.Manual = slices.Contains(strings.Fields(manual), one.Name)
		os.Link(w.nextDeb(one.Name), w.dir+keptDebs+debName(w.next[one.Name])) // without it, the next patch has other sources
	}
	if err := w.reserve(w.dir, w.size); err != nil {
		return err
	}
	w.applyDoubts(c)
	w.markTied(w.old.with(w.next))
	return writeJSON(w.dir+keptModes, modes)
}

func (w *keeper) read(ctx context.Context) (err error) {
	var old, next []string
	for _, one := range w.Packages {
		next = append(next, one.Name+"="+one.To)
		if !system.IsNew(one.PackageChange) {
			old = append(old, one.Name+"="+one.From)
		}
	}
	if w.old, err = readDatabase(ctx); err != nil {
		return err
	}
	show := append(apt.Options(w.patch), "show")
	if w.next, err = readEntries(ctx, "apt-cache", slices.Concat(show, next)...); err != nil || len(old) == 0 {
		return err
	}
	w.archived, err = readEntries(ctx, "apt-cache", slices.Concat(show, old)...)
	return err
}

// updates returns the packages that go back to an old deb.
func (k Kept) updates() []*keptPackage {
	return slices.DeleteFunc(k.going(), func(one *keptPackage) bool { return system.IsNew(one.PackageChange) })
}

// debsIn returns the files that apt has put into dir for some versions of the patch's packages.
func (w keeper) debsIn(ctx context.Context, dir string, versions entries) map[string]string {
	files := map[string]string{}
	for _, one := range w.Packages {
		if e, known := versions[one.Name]; known {
			files[one.Name] = apt.FindDeb(ctx, dir, e.Name, e.Version, e.Arch)
		}
	}
	return files
}

// debName returns the name under which a way back keeps a deb. apt may have given it another.
func debName(e apt.Paragraph) string {
	return e.Name + "_" + strings.ReplaceAll(e.Version, ":", "%3a") + "_" + e.Arch + ".deb"
}

func (w keeper) nextDeb(name string) string {
	if file := w.downloaded[name]; file != "" {
		return file
	}
	return filepath.Join(w.patch.Repository(), filepath.Base(w.next[name].Field("Filename")))
}

// atHand returns the old deb of a package from a kept patch or from apt's cache, or "".
func (w keeper) atHand(name string) string {
	for _, d := range keptDirs() {
		if file := d.file(keptDebs) + debName(w.old[name]); disk.Exists(file) {
			return file
		}
	}
	return w.cached[name]
}

func (w keeper) inArchive(name string) bool { return w.archived[name].Field("Filename") != "" }

func (w keeper) size(one *keptPackage) int64 { return number(w.old[one.Name], "Installed-Size") << 10 }

// fitInto gives up the largest packages until dir has the space for the others.
func (k Kept) fitInto(dir string, size func(*keptPackage) int64, space func() int64) {
	var why string
	for len(k.going()) > 0 {
		err := pkgmgr.CheckFree(dir, space(), "free some space")
		if err == nil {
			return
		}
		largest := slices.MaxFunc(k.going(), func(a, b *keptPackage) int { return cmp.Compare(size(a), size(b)) })
		why = cmp.Or(why, "with their old versions, "+err.Error())
		largest.Stays = why
	}
}

func number(e apt.Paragraph, field string) int64 {
	n, _ := strconv.ParseInt(e.Field(field), 10, 64) // an invalid size counts as 0, as it does in apt
	return n
}

// space returns the bytes that the old versions may take, plus those that CheckSpace has found for the installation.
func (w keeper) space() int64 {
	var size, largest int64
	for _, one := range w.Packages {
		unpacked := number(w.next[one.Name], "Installed-Size") << 10
		largest = max(largest, unpacked)
		if system.IsNew(one.PackageChange) {
			size += unpacked
		} else if one.Stays == "" {
			size += number(w.old[one.Name], "Installed-Size") << 10 // a repack may not compress
		}
		if !disk.Exists(w.nextDeb(one.Name)) {
			size += number(w.next[one.Name], "Size")
		}
	}
	for _, reserved := range w.reserves(w.size) {
		size += reserved
	}
	return size + largest + apt.SpareSpace
}

// fetch gets the old debs that still exist. It ignores failures, since secure repacks the others.
func (w keeper) fetch(ctx context.Context) {
	if w.Run == "" {
		return
	}
	var wanted []string
	for _, one := range w.updates() {
		from, to := w.atHand(one.Name), w.dir+keptDebs+debName(w.old[one.Name])
		if from != "" && os.Link(from, to) != nil {
			apt.CopyChecked(from, to, "")
		} else if from == "" && w.inArchive(one.Name) {
			wanted = append(wanted, one.Name+"="+one.From)
		}
	}
	if len(wanted) == 0 {
		return
	}
	apt.FetchDebs(ctx, w.patch, wanted...)
	for name, file := range w.debsIn(ctx, w.patch.File("debs/partial"), w.old) {
		if file != "" {
			os.Rename(file, w.dir+keptDebs+debName(w.old[name]))
		}
	}
}

// secure checks the old deb of a package or repacks it, and copies its configuration. It returns the modes of its other files.
func (w keeper) secure(ctx context.Context, one *keptPackage) (modes map[string]string, err error) {
	e := w.old[one.Name]
	if w.Run == "" && (w.atHand(one.Name) != "" || w.inArchive(one.Name)) {
		return nil, nil
	}
	one.File = keptDebs + debName(e)
	if !disk.Exists(w.dir+one.File) || !e.CameFrom(ctx, w.dir+one.File) {
		os.Remove(w.dir + one.File) // it only frees space
		if err := e.Verify(); err != nil {
			return nil, fmt.Errorf("no source has its deb, and %w", err)
		}
		if w.Run == "" {
			return nil, nil
		}
		one.File = keptRepack + debName(e)
		if err := e.Build(ctx, w.dir+one.File, w.nextDeb(one.Name)); err != nil {
			os.Remove(w.dir + one.File)
			return nil, err
		}
	}
	if one.Digest, _, err = disk.HashFile(w.dir + one.File); err != nil {
		return nil, err
	}
	if err := copyConfig(ctx, w.dir, one.Conffiles, time.Time{}); err != nil {
		return nil, err
	}
	return modesOf(e)
}

// copyConfig copies those of files that have changed after since into the way back in dir.
func copyConfig(ctx context.Context, dir string, files []string, since time.Time) error {
	files = lists.Without(files, func(file string) bool { return !disk.ChangedAfter(file, since) })
	if len(files) == 0 {
		return nil
	}
	// The cp of Debian 12 fails in any other directory.
	script := `cd / && cp --archive --remove-destination --parents -t "$0" "$@"`
	if !since.IsZero() { // otherwise Keep syncs all
		script += ` && for file; do [ -L "$file" ] || sync "$0$file" || exit; done`
	}
	_, err := pkgmgr.Run(ctx, "sh", append([]string{"-c", script, dir + keptConfig}, files...)...)
	return err
}

// ErrJustLost is returned once, so that theseusd can compare the way back with the plan before the installation begins.
var ErrJustLost = errors.New("another program has changed a package of the patch")

// ConfirmKept is the last look at a prepared way back. Another package manager may have run while the patch waited for its lock.
func ConfirmKept(ctx context.Context, p pkgmgr.Patch, c system.Config, installed pkgmgr.Versions) error {
	k, current, err := Prepared(p, c)
	if err != nil || k.Run == "" {
		return err
	}
	var conffiles []string
	for _, one := range k.Packages {
		conffiles = append(conffiles, one.Conffiles...)
	}
	if err := copyConfig(ctx, p.File("kept"), conffiles, k.Copied); err != nil || current {
		return err
	}
	var lost bool
	for i, one := range k.Packages {
		if one.Secured && installed[one.Name] != one.From {
			lost = lost || !installed.Has(one.PackageChange)
			k.Packages[i].Secured = false
			k.Packages[i].Stays = "changed by another program just before the patch"
		}
	}
	if err := writeJSON(p.File("kept")+KeptRecord, k); err != nil || !lost {
		return err
	}
	return ErrJustLost
}
