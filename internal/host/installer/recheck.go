package installer

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/host/pkgmgr"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/host/undo"
	"github.com/theseusd/theseus/internal/text/natural"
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

// Recheck returns an error if root has ruled out one of the frozen changes since the freeze. The rest of the list
// may depend on that change, so the patch has to be planned again. Recheck is cheap while no setting changes.
func Recheck(ctx context.Context, p pkgmgr.Patch, c system.Config, changes []model.PackageChange) error {
	const remedy = "nothing was installed on this host; start the patch again, which will leave that out"
	key := fmt.Sprint(pkgmgr.StateKey(p.Manager), c.Exclude, p.Withheld())
	if p.IsUndo() {
		key += disk.FilesKey(undo.KeptDir+undo.KeptRecord, undo.KeptDir+"*/*/*.deb")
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
	installed, err := p.Manager.Versions(ctx)
	if err != nil {
		return err
	}
	if err := p.NoteBlocked(ctx, installed, changes); err != nil {
		return err
	}
	changes = slices.DeleteFunc(p.Remaining(installed, changes), installed.Has)
	if names := slices.DeleteFunc(system.NamesOf(changes), func(name string) bool { return !c.Excludes(name) }); len(names) > 0 {
		return fmt.Errorf("%s was excluded in host.yaml after the patch had started: %s", natural.List(names, 5), remedy)
	}
	if p.Manager.CheckLocks() != nil {
		return skipCheck(p)
	}
	if len(changes) == 0 {
		return noteChecked(p, key)
	}
	names, err := p.Manager.Barred(ctx, p, installed, changes)
	if err != nil {
		return err
	}
	if len(names) > 0 {
		return fmt.Errorf("%s was held or pinned, or lost its source, after the patch had started: %s", natural.List(names, 5), remedy)
	}
	return noteChecked(p, key)
}
