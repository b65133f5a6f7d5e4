package pkgmgr

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// Updates is the result of Manager.Pending.
type Updates struct {
	// Packages holds the updates of installed packages. A package is there twice if its update stops short of a security fix.
	Packages []model.PackageChange
	// SecurityUnknown says why the host cannot tell which security updates it lacks.
	SecurityUnknown string
	Builds          patch.Builds
	Archives        []Archive
	// Unfinished is the error of Manager.Check. Manager.Pending does not set it.
	Unfinished string
}

// Transaction is what the package manager would do.
type Transaction struct {
	Changes  []model.PackageChange // sorted by name
	Removed  []string
	Withheld []string     // the updates that were left out for WithheldFile
	Builds   patch.Builds // of Changes, and of the updates that were taken out of them
}

// Version returns the version of a package that t installs, or "".
func (t Transaction) Version(name string) string {
	if i, found := slices.BinarySearchFunc(t.Changes, model.PackageChange{Name: name}, system.ByName); found {
		return t.Changes[i].To
	}
	return ""
}

// Lacks returns the names of the changes that t does not make.
func (t Transaction) Lacks(changes []model.PackageChange) (names []string) {
	for _, one := range changes {
		if t.Version(one.Name) != one.To {
			names = append(names, one.Name)
		}
	}
	return names
}

// Offers is what the sources have for the installed packages. It describes a transaction, and never chooses one.
type Offers struct {
	Compare    func(a, b string) int
	Installed  Versions
	Candidates Versions                       // the version that the package manager would take but for holds and dependencies
	Phased     map[string]bool                // the candidate is released to only a share of all machines
	Fixes      map[string][]string            // the versions with a security fix, above the installed one
	Foreign    map[string]model.PackageChange // the updates that only another release of the distribution has
	Unknown    string                         // why fixes may be incomplete
}

// Label marks the security updates among changes. A later build contains the fixes of the earlier ones.
func (o Offers) Label(changes []model.PackageChange) []model.PackageChange {
	labelled := slices.Clone(changes)
	for i, one := range labelled {
		contains := func(fix string) bool { return one.To == Replaced || o.Compare(fix, one.To) <= 0 }
		labelled[i].Security = one.Security || slices.ContainsFunc(o.Fixes[one.Name], contains)
		labelled[i].SecurityUnknown = o.Unknown != "" && !labelled[i].Security
	}
	return labelled
}

// leftOut returns the updates and the security fixes that are still pending after t.
func (o Offers) leftOut(t Transaction) (left []model.PackageChange) {
	for _, name := range slices.Sorted(maps.Keys(o.Installed)) {
		reached := t.Version(name)
		if reached == Replaced || slices.Contains(t.Removed, name) {
			continue
		}
		one := model.PackageChange{Name: name, From: o.Installed[name]}
		open := lists.Without(o.Fixes[name], func(fix string) bool { return reached != "" && o.Compare(fix, reached) <= 0 })
		if candidate := o.Candidates[name]; candidate != "" && reached == "" {
			open = append(open, candidate)
		}
		if len(open) > 0 {
			one.To = slices.MaxFunc(open, o.Compare)
			left = append(left, o.Label([]model.PackageChange{one})...)
		} else if foreign, has := o.Foreign[name]; has {
			left = append(left, foreign)
		}
	}
	return left
}

// AwaitsPhasing reports whether an update that is left out will arrive by itself. Phasing never delays a security fix.
func (o Offers) AwaitsPhasing(name string) bool { return o.Phased[name] && len(o.Fixes[name]) == 0 }

// LeftOutNames names the result of leftOut, or only its security updates.
func (o Offers) LeftOutNames(t Transaction, securityOnly bool) (names []string) {
	for _, one := range o.leftOut(t) {
		if one.Security || !securityOnly {
			names = append(names, one.Name)
		}
	}
	return names
}

// Updates lists the updates that t makes, and those that it leaves out for the reason that why gives.
func (o Offers) Updates(t Transaction, why func(model.PackageChange) string) Updates {
	all := slices.DeleteFunc(o.Label(t.Changes), func(one model.PackageChange) bool { return one.From == "" })
	for _, one := range o.leftOut(t) {
		one.LeftOut = cmp.Or(one.LeftOut, why(one))
		if slices.Contains(t.Withheld, one.Name) {
			one.LeftOut = system.LeftOutWithheld
		}
		all = append(all, one)
	}
	slices.SortStableFunc(all, system.ByName)
	return Updates{Packages: all, SecurityUnknown: o.Unknown, Builds: t.Builds}
}

// UnknownError refuses a patch of the security updates, because o may lack some.
func (o Offers) UnknownError() error {
	return fmt.Errorf("%s, so it is not known which security updates the host lacks: "+
		"add the distribution's security repository, or leave out --security", o.Unknown)
}

// Replaced is the next version of a package that another one obsoletes.
const Replaced = "(replaced)"

// Add adds a change, unless t has one for that package.
func (t *Transaction) Add(installed Versions, name, version string) {
	one := model.PackageChange{Name: name, From: installed[name], To: version}
	if i, found := slices.BinarySearchFunc(t.Changes, one, system.ByName); !found {
		t.Changes = slices.Insert(t.Changes, i, one)
	}
}
