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

// blockedFile names the withheld changes, and those that need the frozen version of a withheld or an overtaken package.
const blockedFile = "blocked"

// NoteBlocked records the changes that were withheld since the freeze, and those that no longer fit.
func (p Patch) NoteBlocked(ctx context.Context, installed Versions, changes []model.PackageChange) error {
	withheld := p.Withheld()
	var names []string
	var open []model.PackageChange
	var shortened bool
	for _, one := range changes {
		switch {
		case overtaken(p.Manager, installed[one.Name], one):
			shortened = true
		case installed.Has(one):
		case slices.Contains(withheld, one.Name):
			shortened = true
			names = append(names, one.Name)
		default:
			open = append(open, one)
		}
	}
	if len(open) > 0 && shortened && p.Manager.CheckLocks() == nil {
		kept, err := p.Manager.KeptBack(ctx, p, installed, open)
		if err != nil {
			return err
		}
		names = append(names, kept...)
	}
	if len(names) == 0 {
		return os.RemoveAll(p.File(blockedFile))
	}
	return durable.WriteBytes(p.File(blockedFile), 0o644, []byte(strings.Join(names, "\n")))
}

// Blocked names the updates in blockedFile, which the installation leaves out. It reads the result of Recheck.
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
