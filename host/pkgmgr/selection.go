package pkgmgr

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// Selection limits a patch to some updates, and to the changes that they need. The zero Selection has all updates.
type Selection struct {
	Security bool
	// Packages holds names of binary or source packages. They are only compared with the names that
	// the package manager has resolved, and never reach a command.
	Packages []string
}

// Among returns those of some installed packages that Packages selects, or all if it is empty.
func (s Selection) Among(ctx context.Context, m Manager, names []string) []string {
	if len(s.Packages) == 0 {
		return names
	}
	sources := m.Builds(ctx).Sources()
	var selected []string
	for _, binary := range names {
		if slices.ContainsFunc(s.Packages, func(name string) bool { return patch.NameMeans(name, binary, sources) }) {
			selected = append(selected, binary)
		}
	}
	return selected
}

// Updates names the selected updates of a whole upgrade.
func (s Selection) Updates(ctx context.Context, m Manager, o Offers, whole Transaction) []string {
	updates := slices.DeleteFunc(o.Label(whole.Changes), func(one model.PackageChange) bool {
		return system.IsNew(one) || s.Security && !one.Security
	})
	return s.Among(ctx, m, system.NamesOf(updates))
}
