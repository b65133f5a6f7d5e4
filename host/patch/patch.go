package patch

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/model"
)

// packageManager returns the package manager that host.yaml names, or the host's default if the file names
// none or is invalid.
func (l Local) packageManager() pkgmgr.Manager {
	c, _ := l.hostConfig()
	return installer.Manager(c)
}

// lockPatch reads host.yaml, and takes the lock that serializes changes to system.PatchDir.
func (l Local) lockPatch(ctx context.Context) (c system.Config, unlock func(), err error) {
	if c, err = l.hostConfig(); err != nil {
		return c, nil, err
	}
	unlock, err = l.lockPatchDir(ctx)
	return c, unlock, err
}

func (l Local) lockPatchDir(ctx context.Context) (unlock func(), err error) {
	if l.Root != "" {
		return nil, host.Refused("a member with a service-root cannot patch its host")
	}
	if err := makePatchDir(); err != nil {
		return nil, err
	}
	return l.awaitPatchLock(ctx)
}

func (l Local) awaitPatchLock(ctx context.Context) (unlock func(), err error) {
	return disk.Lock(ctx, l.Root+system.PatchDir+"/lock", time.Minute, "another patch is being prepared")
}

// Freeze implements host.System.
func (l Local) Freeze(ctx context.Context, run string, keep []string, order model.HostRun) (host.Frozen, error) {
	if order.Undo {
		undo.FreeForPlan()
		return l.freezeWith(ctx, run, keep, resolveUndo(ctx, choiceOf(run, order)))
	}
	return l.freezeWith(ctx, run, keep, func(p pkgmgr.Patch, c system.Config) ([]model.PackageChange, []string, error) {
		return p.Manager.Resolve(ctx, p, c, pkgmgr.Selection{Security: order.Security, Packages: order.Packages})
	})
}

// resolver returns the changes of a patch, and the names of the packages that the patch leaves out.
type resolver func(pkgmgr.Patch, system.Config) ([]model.PackageChange, []string, error)

func (l Local) freezeWith(ctx context.Context, run string, keep []string, resolve resolver) (f host.Frozen, err error) {
	if len(keep) > maxRuns {
		return f, host.Refused("a host keeps the updates of at most %d other patches: finish or stop some first", maxRuns)
	}
	ended := l.dirsExcept(keep)
	c, unlock, err := l.lockPatch(ctx)
	if err != nil {
		return f, err
	}
	defer unlock()
	refreshing.seize()
	defer refreshing.Unlock()
	p := l.patch(run)
	if run == "" {
		p.Dir = system.PatchDir + "/preview"
		ended = nil
		defer os.RemoveAll(p.Dir)
	}
	if f, err = disk.ReadJSON[host.Frozen](frozenFile(p)); err != nil || f.Run != run || run == "" { // a dry run that was killed leaves its list behind
		if f, err = freeze(ctx, p, c, run, ended, resolve); err != nil {
			return f, err
		}
	}
	if run != "" {
		if err := makeCurrent(p); err != nil {
			return f, err
		}
	}
	if err := l.keep(ctx, p, c, f); err != nil {
		return f, err
	}
	if f.Needs, err = l.needsWith(ctx, f.Packages, f.Stops); err != nil {
		return f, err
	}
	if run != "" && !p.IsUndo() {
		f.Effects, _ = l.effects(ctx, f) // they are then shown as unknown, which is no reason to refuse a patch
	}
	addLeftOut(&f.Needs, p, f)
	err = l.addWayBack(&f.Needs, p, run)
	f.Needs.Warnings = append(f.Needs.Warnings, apt.SourceWarnings(ctx, p.Manager)...)
	return f, err
}

// withLeftOut returns the changes of f, and one with only a name for each package that it leaves out.
func withLeftOut(f host.Frozen) []model.PackageChange {
	all := slices.Clone(f.Packages)
	for _, name := range f.LeftOut {
		all = append(all, model.PackageChange{Name: name})
	}
	return all
}

// freeze fills p, in place of the directories in ended.
func freeze(ctx context.Context, p pkgmgr.Patch, c system.Config, run string, ended []string, resolve resolver) (f host.Frozen, err error) {
	if installing, err := installer.Running(ctx, ""); err != nil || installing {
		return f, cmp.Or(err, installer.ErrRunning)
	}
	if err := installer.Manager(c).CheckLocks(); err != nil {
		return f, model.Problemf(model.Conflict, "%v", err)
	}
	for _, dir := range append(ended, p.Dir) {
		if err := os.RemoveAll(dir); err != nil {
			return f, err
		}
	}
	if err := tree.MakeDirs(p.Dir); err != nil {
		return f, err
	}
	f.Run = run
	f.Packages, f.LeftOut, err = resolve(p, c)
	if err == nil && run != "" && len(f.Packages) > 0 {
		err = download(ctx, p, f.Packages)
	}
	if err == nil {
		f.Sources, err = p.Sources(ctx, withLeftOut(f))
	}
	if err == nil && !p.IsUndo() {
		f.Fixes = frozenFixes(ctx, p, c, f.Packages, run == "")
		f.FixesRead = true
		f.Stops = newStops(ctx, p)
	}
	if err != nil || len(f.Packages) == 0 {
		defer p.Tidy() // it only frees space
	}
	switch locked := p.Manager.CheckLocks(); {
	case err == nil:
		return f, disk.WriteJSON(frozenFile(p), f)
	case ctx.Err() != nil:
		return f, err
	case locked != nil:
		return f, model.Problemf(model.Conflict, "%v", locked)
	}
	return f, host.Refused("%v", err)
}

// download fetches the updates, and syncs them and the package lists to disk, because after a power cut the
// repository may be unreachable.
func download(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) error {
	if p.IsUndo() {
		return tree.Sync(p.Dir)
	}
	if err := p.Manager.Download(ctx, p, changes); err != nil {
		return fmt.Errorf("download the updates: %w", err)
	}
	return tree.Sync(p.Dir)
}

// frozen returns the result that Freeze saved for a patch. It fails if the saved result is gone, or belongs
// to another patch. Until the installation begins, it also fails if root no longer allows one of the updates.
func (l Local) frozen(run string) (host.Frozen, error) {
	p := l.patch(run)
	f, err := disk.ReadOptional[host.Frozen](frozenFile(p))
	if err == nil && f.Run != run {
		err = host.Refused("the list of updates for this patch is no longer in %s: start the patch again", p.Dir)
	}
	if err != nil || len(f.Packages) == 0 || p.Begun() {
		return f, err
	}
	c, err := l.hostConfig()
	if err != nil {
		return f, err
	}
	if err := l.recheckSigner(p); err != nil {
		return f, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute) // a late result is still kept for the next caller
	defer cancel()
	if err := installer.Recheck(ctx, p, c, f.Packages); err != nil && ctx.Err() == nil {
		return f, host.Refused("%v", err)
	}
	return f, ctx.Err()
}

// Patch implements host.System.
func (l Local) Patch(ctx context.Context, run string) (system.Progress, error) {
	refreshing.interrupt()
	p := l.patch(run)
	switch installing, err := installer.Running(ctx, l.Root); { // even if the host was disabled since
	case installing && !p.Begun():
		return system.Progress{Waits: installer.ErrRunning.Error()}, nil
	case err != nil, installing && !installer.AwaitEnd(ctx, p, time.Second):
		return system.Progress{}, err
	}
	c, unlock, err := l.lockPatch(ctx)
	if err != nil {
		return system.Progress{}, err
	}
	defer unlock()
	f, err := l.frozen(run)
	if err != nil || len(f.Packages) == 0 {
		return system.Progress{Done: true}, err
	}
	if err := makeCurrent(p); err != nil {
		return system.Progress{}, err
	}
	if p.IsUndo() {
		if c, err = l.prepareUndo(ctx, run, c, f.Packages); err != nil {
			return system.Progress{}, err
		}
	}
	return installAndWake(ctx, p, c, f.Packages)
}
