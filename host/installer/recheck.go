package installer

import (
	"context"
	"fmt"
	"os"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/model"
)

const (
	checkedFile = "checked"   // holds the state of the host at the last check that has passed
	skippedFile = "unchecked" // exists if a lock has prevented a check since then
)

// skipCheck makes Advance wait for another Recheck, since the process that prevents this one may end at any moment.
func skipCheck(p pkgmgr.Patch) error { return os.WriteFile(p.File(skippedFile), nil, 0o644) }

func owesCheck(p pkgmgr.Patch) bool { return !p.Begun() && disk.Exists(p.File(skippedFile)) }

func noteChecked(p pkgmgr.Patch, key string) error {
	os.WriteFile(p.File(checkedFile), []byte(key), 0o644) // without the file, the next check only takes longer
	return os.RemoveAll(p.File(skippedFile))
}

// Recheck takes the changes out of a patch that the host no longer allows, with those that need them. It refuses an undo that
// no longer fits. Recheck is cheap while no package or setting changes.
func Recheck(ctx context.Context, p pkgmgr.Patch, c system.Config, changes []model.PackageChange) error {
	key := fmt.Sprint(pkgmgr.StateKey(p.Manager), c.Exclude, p.Withheld())
	if p.IsUndo() {
		key += disk.FilesKey(undo.KeptDir+undo.KeptRecord, undo.KeptDir+"*/*/*.deb", undo.KeptDir+"*/*/*.rpm")
	}
	if key == disk.ReadText(p.File(checkedFile)) && !owesCheck(p) {
		return nil
	}
	if p.IsUndo() {
		if p.Manager.CheckLocks() != nil {
			return skipCheck(p)
		}
		if err := undo.Recheck(ctx, p, c, changes); err != nil {
			return err
		}
		return noteChecked(p, key)
	}
	idle := p.Manager.CheckLocks() == nil
	err := p.NoteBlocked(ctx, c, changes, idle)
	if !idle || p.Manager.CheckLocks() != nil { // another installation can make the resolver fail
		return skipCheck(p)
	}
	if err != nil {
		return fmt.Errorf("check the frozen updates again: %w; nothing was installed: repair that, and start the patch again", err)
	}
	return noteChecked(p, key)
}
