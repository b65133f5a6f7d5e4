package undo

import (
	"cmp"
	"strings"

	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
)

// Downgrades returns, by package, the argument of `dnf downgrade` that takes a change back by hand. It leaves out the
// changes for which that would not work, or would endanger data or the system. sources has the source of each package.
// Only the way back from the same run tells which old versions no repository has.
func (k Kept) Downgrades(run string, changes []model.PackageChange, sources map[string]string) map[string]string {
	sourceOf := func(name string) string {
		bare := system.BareName(name)
		return cmp.Or(sources[name], sources[bare], bare)
	}
	staying := map[string]bool{} // by source, since dnf would take a package back with another one of the same build
	for _, one := range changes {
		source := sourceOf(one.Name)
		unsafe, _ := whyUnsafe(one, nil, nil)
		if unsafe != "" || foundation.MatchString(source) || strings.HasPrefix(one.Name, "kernel") {
			staying[source] = true
		}
	}
	specs := map[string]string{}
	for _, one := range changes {
		isUpdate := !system.IsNew(one) && one.To != pkgmgr.Replaced
		if isUpdate && !staying[sourceOf(one.Name)] {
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
