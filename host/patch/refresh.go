package patch

import (
	"context"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/model"
)

// RefreshLimit bounds each half of Refresh: the lists, and the CVE ids.
const RefreshLimit = 20 * time.Minute

// refreshGate lets a patch displace the Refresh of this process.
type refreshGate struct {
	sync.Mutex // held by a Refresh or a freeze
	cancel     atomic.Pointer[context.CancelFunc]
}

var refreshing refreshGate

// interrupt tells a Refresh to end, and does not wait.
func (g *refreshGate) interrupt() {
	if cancel := g.cancel.Load(); cancel != nil {
		(*cancel)()
	}
}

// seize ends a Refresh, and locks g.
func (g *refreshGate) seize() {
	for !g.TryLock() {
		g.interrupt()
		time.Sleep(10 * time.Millisecond)
	}
}

// Refresh implements host.System.
func (l Local) Refresh(ctx context.Context) (learnt bool, err error) {
	c, err := l.hostConfig()
	if err != nil || c.NoRefresh || l.Root != "" || !refreshing.TryLock() {
		return false, err
	}
	defer refreshing.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	refreshing.cancel.Store(&cancel)
	if installing, err := installer.Running(ctx, ""); err != nil || installing || installer.Manager(c).CheckLocks() != nil {
		return false, err
	}
	if err := makePatchDir(); err != nil {
		return false, err
	}
	due := pkgmgr.LastRefreshes().Due(time.Now())
	if due {
		ctx, cancel := context.WithTimeout(ctx, RefreshLimit)
		defer cancel()
		if err := pkgmgr.RefreshLists(ctx, installer.Manager(c)); err != nil {
			return false, err
		}
	}
	learnt, err = learnFixes(ctx, c)
	return due || learnt, err
}

func makePatchDir() error {
	if err := disk.CheckProtected("", system.PatchDir); err != nil {
		return err
	}
	return tree.MakeDirs(system.PatchDir)
}

// learnFixes reads the CVE ids of the pending updates, if some are missing.
func learnFixes(ctx context.Context, c system.Config) (learnt bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, RefreshLimit)
	defer cancel()
	_, updates, _ := pendingUpdates(ctx, installer.Manager(c), c) // Status reports the error
	if !pkgmgr.CVEsDue(updates.Packages) {
		return false, nil
	}
	p := pkgmgr.Patch{Dir: system.PatchDir + "/changelogs", Manager: installer.Manager(c)}
	if err := os.RemoveAll(p.Dir); err != nil {
		return false, err
	}
	defer os.RemoveAll(p.Dir)
	_, err = p.ReadFixes(ctx, updates.Packages, true)
	return true, err
}

// frozenFixes reads the CVE ids for a freeze. It leaves them unknown rather than delay the run for long.
func frozenFixes(ctx context.Context, p pkgmgr.Patch, c system.Config, changes []model.PackageChange, dryRun bool) []model.Fixes {
	limit := 5 * time.Minute
	if dryRun {
		limit = 20 * time.Second
	}
	if deadline, has := ctx.Deadline(); has {
		limit = min(limit, time.Until(deadline)/3)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	fixes, _ := p.ReadFixes(ctx, changes, dryRun && !c.NoRefresh) // ids that were not remembered are read again
	return fixes
}
