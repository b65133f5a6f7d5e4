package system

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

// While a patch waits for its turn, an operator or an urgent patch may change its packages.

// overtaken reports whether a package was removed since the freeze, or is installed at a later version than the frozen one.
func overtaken(m Manager, installed string, one model.PackageChange) bool {
	if installed == "" || one.To == replaced || isRemoval(one) {
		return installed != one.From
	}
	return m.compare(installed, one.To) > 0
}

// blockedFile names the changes that no longer fit the overtaken packages, as when they need the frozen version of one.
const blockedFile = "blocked"

func (p Patch) noteBlocked(ctx context.Context, installed versions, changes []model.PackageChange) (err error) {
	var names []string
	isOvertaken := func(one model.PackageChange) bool { return overtaken(p.Manager, installed[one.Name], one) }
	open := slices.DeleteFunc(slices.Clone(changes), func(one model.PackageChange) bool { return isOvertaken(one) || installed.has(one) })
	if len(open) > 0 && slices.ContainsFunc(changes, isOvertaken) && p.Manager.CheckLocks() == nil {
		if names, err = p.Manager.keptBack(ctx, p, installed, open); err != nil {
			return err
		}
	}
	if len(names) == 0 {
		return os.RemoveAll(p.file(blockedFile))
	}
	return durable.WriteBytes(p.file(blockedFile), 0o644, []byte(strings.Join(names, "\n")))
}

// Blocked names the updates that the installation leaves out, because they do not fit the packages that were installed since
// the freeze. It reads the result of Recheck.
func (p Patch) Blocked(changes []model.PackageChange) []string {
	updates := namesOf(slices.DeleteFunc(slices.Clone(changes), isNew))
	return slices.DeleteFunc(strings.Fields(readText(p.file(blockedFile))), func(name string) bool { return !slices.Contains(updates, name) })
}

// remaining returns changes without the overtaken and the blocked ones.
func (p Patch) remaining(installed versions, changes []model.PackageChange) []model.PackageChange {
	blocked := strings.Fields(readText(p.file(blockedFile)))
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
	installed, err := p.Manager.versions(ctx)
	open := slices.DeleteFunc(p.remaining(installed, changes), installed.has)
	if len(open) < len(changes) && p.Manager.Check(ctx) != nil { // the other installation is unfinished
		return changes, err
	}
	return open, err
}
