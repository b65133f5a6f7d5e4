package undo

import (
	"strings"

	"github.com/theseusd/theseus/internal/host/dnf"
	"github.com/theseusd/theseus/internal/host/pkgmgr"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/model"
)

// Downgrades returns, by package, the argument of `dnf downgrade` that takes a change back by hand. It leaves out the changes
// for which that would not work, or would endanger data. Only the way back from the same run tells which old versions no repository has.
func (k Kept) Downgrades(run string, changes []model.PackageChange) map[string]string {
	specs := map[string]string{}
	for _, one := range changes {
		unsafe, _ := whyUnsafe(one, nil, nil)
		isUpdate := !system.IsNew(one) && one.To != pkgmgr.Replaced
		if isUpdate && unsafe == "" && !strings.HasPrefix(one.Name, "kernel") {
			specs[one.Name] = dnf.Spec(one.Name, one.From)
		}
	}
	for _, one := range k.Packages {
		if one.Unoffered && k.Run == run {
			delete(specs, one.Name)
		}
	}
	return specs
}
