package pkgmgr

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

// While a patch waits for its turn, an operator or an urgent patch may change its packages.

// overtaken reports whether a package was removed since the freeze, or is installed at a later version than the frozen one.
func overtaken(m Manager, installed string, one model.PackageChange) bool {
	if installed == "" || one.To == Replaced || system.IsRemoval(one) {
		return installed != one.From
	}
	return m.Compare(installed, one.To) > 0
}

// blockedFile names the changes that no longer fit the overtaken packages, as when they need the frozen version of one.
const blockedFile = "blocked"

// NoteBlocked records the changes that no longer fit the installed packages.
func (p Patch) NoteBlocked(ctx context.Context, installed Versions, changes []model.PackageChange) (err error) {
	var names []string
	isOvertaken := func(one model.PackageChange) bool { return overtaken(p.Manager, installed[one.Name], one) }
	open := slices.DeleteFunc(slices.Clone(changes), func(one model.PackageChange) bool { return isOvertaken(one) || installed.Has(one) })
	if len(open) > 0 && slices.ContainsFunc(changes, isOvertaken) && p.Manager.CheckLocks() == nil {
		if names, err = p.Manager.KeptBack(ctx, p, installed, open); err != nil {
			return err
		}
	}
	if len(names) == 0 {
		return os.RemoveAll(p.File(blockedFile))
	}
	return durable.WriteBytes(p.File(blockedFile), 0o644, []byte(strings.Join(names, "\n")))
}

// Blocked names the updates that the installation leaves out, because they do not fit the packages that were installed since
// the freeze. It reads the result of Recheck.
func (p Patch) Blocked(changes []model.PackageChange) []string {
	updates := system.NamesOf(slices.DeleteFunc(slices.Clone(changes), system.IsNew))
	blocked := strings.Fields(disk.ReadText(p.File(blockedFile)))
	return slices.DeleteFunc(blocked, func(name string) bool { return !slices.Contains(updates, name) })
}

// Remaining returns changes without the overtaken and the blocked ones.
func (p Patch) Remaining(installed Versions, changes []model.PackageChange) []model.PackageChange {
	blocked := strings.Fields(disk.ReadText(p.File(blockedFile)))
	return slices.DeleteFunc(slices.Clone(changes), func(one model.PackageChange) bool {
		return overtaken(p.Manager, installed[one.Name], one) || slices.Contains(blocked, one.Name)
	})
}

// Outstanding returns the changes for which services may have to stop. An unfinished installation may still touch any of them.
func (p Patch) Outstanding(ctx context.Context, changes []model.PackageChange) ([]model.PackageChange, error) {
	if p.Succeeded() || len(changes) == 0 {
		return nil, nil
	}
	if p.Begun() {
		return changes, nil
	}
	installed, err := p.Manager.Versions(ctx)
	open := slices.DeleteFunc(p.Remaining(installed, changes), installed.Has)
	if len(open) < len(changes) && p.Manager.Check(ctx) != nil { // the other installation is unfinished
		return changes, err
	}
	return open, err
}
