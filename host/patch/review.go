package patch

import (
	"cmp"
	"context"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
)

const (
	freshLists  = 5 * time.Second // the age up to which Review does not refresh the lists
	reviewLimit = 2 * time.Minute // of its refresh
)

// Review implements host.System.
func (l Local) Review(ctx context.Context, run string) (r host.Review, err error) {
	if _, err := l.hostConfig(); err != nil {
		return r, err
	}
	p := l.patch(run)
	f, err := disk.ReadOptional[host.Frozen](frozenFile(p)) // Needs and Patch refuse a missing list
	offline := disk.Exists(proofFile(p))
	if err != nil || len(f.Packages) == 0 || offline || p.IsUndo() || p.Begun() {
		return r, err
	}
	unrefreshed := l.refreshNow(ctx, p.Manager)
	r.Withdrawn, err = p.WithFate(ctx, pkgmgr.Withdrawn, f.Packages) // older lists are evidence too
	r.Unknown = host.ErrorText(cmp.Or(unrefreshed, err))
	return r, ctx.Err()
}

// refreshNow refreshes the package lists, and leaves the caller half of its time.
func (l Local) refreshNow(ctx context.Context, m pkgmgr.Manager) error {
	limit := reviewLimit
	if deadline, has := ctx.Deadline(); has {
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	unlock, err := l.lockPatchDir(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	refreshing.seize()
	defer refreshing.Unlock()
	if last := pkgmgr.LastRefreshes(); last.Error == "" && time.Since(last.Succeeded) < freshLists {
		return nil
	}
	err = m.Refresh(ctx)
	if ctx.Err() == nil { // the daily refresh has more time for a slow mirror
		pkgmgr.NoteRefresh(ctx, err) // the refresh's own result matters more
	}
	return err
}
