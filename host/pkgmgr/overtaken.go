package pkgmgr

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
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

const (
	// barredFile names the changes that root has ruled out since the freeze.
	barredFile = "barred"
	// blockedFile names the withheld and the barred changes, and those that the package manager would no longer make.
	blockedFile = "blocked"
)

// Barred returns the names in barredFile.
func (p Patch) Barred() []string { return strings.Fields(disk.ReadText(p.File(barredFile))) }

// NoteBlocked resolves the frozen changes again, within their versions, and records those that must stay out. Unless the package
// manager is idle, it adds only the withheld ones.
func (p Patch) NoteBlocked(ctx context.Context, c system.Config, changes []model.PackageChange, idle bool) error {
	installed, err := p.Manager.Versions(ctx)
	if err != nil {
		return err
	}
	open := lists.Without(changes, func(one model.PackageChange) bool {
		return overtaken(p.Manager, installed[one.Name], one) || installed.Has(one)
	})
	open, withheld := takeOut(open, p.Withheld())
	if !idle {
		_, earlier := takeOut(open, strings.Fields(disk.ReadText(p.File(blockedFile))))
		return p.writeNames(blockedFile, slices.Concat(withheld, earlier))
	}
	barred, err := p.ruledOut(ctx, c, open)
	if err != nil {
		return err
	}
	open, barred = takeOut(open, barred)
	var kept []string
	if len(open) > 0 {
		if kept, err = p.Manager.KeptBack(ctx, p, installed, open); err != nil {
			return err
		}
	}
	if err := p.writeNames(barredFile, barred); err != nil {
		return err
	}
	return p.writeNames(blockedFile, slices.Concat(withheld, barred, kept))
}

// ruledOut names the changes that host.yaml or the package manager's settings forbid.
func (p Patch) ruledOut(ctx context.Context, c system.Config, changes []model.PackageChange) ([]string, error) {
	if len(changes) == 0 {
		return nil, nil
	}
	names, err := p.Manager.Barred(ctx, p, changes)
	for _, one := range changes {
		if c.Excludes(one.Name) {
			names = append(names, one.Name)
		}
	}
	return names, err
}

func takeOut(changes []model.PackageChange, names []string) (rest []model.PackageChange, taken []string) {
	for _, one := range changes {
		if slices.Contains(names, one.Name) {
			taken = append(taken, one.Name)
		} else {
			rest = append(rest, one)
		}
	}
	return rest, taken
}

func (p Patch) writeNames(file string, names []string) error {
	if len(names) == 0 {
		return os.RemoveAll(p.File(file))
	}
	return durable.WriteBytes(p.File(file), 0o644, []byte(strings.Join(names, "\n")))
}

// Blocked names the updates in blockedFile, which the installation leaves out. It reads the result of Recheck.
func (p Patch) Blocked(changes []model.PackageChange) []string {
	updates := system.NamesOf(lists.Without(changes, system.IsNew))
	blocked := strings.Fields(disk.ReadText(p.File(blockedFile)))
	return slices.DeleteFunc(blocked, func(name string) bool { return !slices.Contains(updates, name) })
}

// Remaining returns changes without the overtaken and the blocked ones.
func (p Patch) Remaining(installed Versions, changes []model.PackageChange) []model.PackageChange {
	blocked := strings.Fields(disk.ReadText(p.File(blockedFile)))
	return lists.Without(changes, func(one model.PackageChange) bool {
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
