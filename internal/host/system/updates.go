package system

import (
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
)

// Updates is the result of Manager.Pending.
type Updates struct {
	// Packages holds the updates of installed packages. A package is there twice if its update stops short of a security fix.
	Packages []model.PackageChange
	// SecurityUnknown says why the host cannot tell which security updates it lacks.
	SecurityUnknown string
}

// transaction is what the package manager would do.
type transaction struct {
	changes []model.PackageChange // sorted by name
	removed []string
}

// version returns the version of a package that t installs, or "".
func (t transaction) version(name string) string {
	if i, found := slices.BinarySearchFunc(t.changes, model.PackageChange{Name: name}, byName); found {
		return t.changes[i].To
	}
	return ""
}

// lacks returns the names of the changes that t does not make.
func (t transaction) lacks(changes []model.PackageChange) (names []string) {
	for _, one := range changes {
		if t.version(one.Name) != one.To {
			names = append(names, one.Name)
		}
	}
	return names
}

// offers is what the sources have for the installed packages. It describes a transaction, and never chooses one.
type offers struct {
	compare    func(a, b string) int
	installed  versions
	candidates versions            // the version that the package manager would take but for holds and dependencies
	fixes      map[string][]string // the versions with a security fix, above the installed one
	unknown    string              // why fixes may be incomplete
}

// label marks the security updates among changes. A later build contains the fixes of the earlier ones.
func (o offers) label(changes []model.PackageChange) []model.PackageChange {
	labelled := slices.Clone(changes)
	for i, one := range labelled {
		contains := func(fix string) bool { return one.To == replaced || o.compare(fix, one.To) <= 0 }
		labelled[i].Security = one.Security || slices.ContainsFunc(o.fixes[one.Name], contains)
		labelled[i].SecurityUnknown = o.unknown != "" && !labelled[i].Security
	}
	return labelled
}

// leftOut returns the updates and the security fixes that are still pending after t.
func (o offers) leftOut(t transaction) (left []model.PackageChange) {
	for _, name := range slices.Sorted(maps.Keys(o.installed)) {
		reached := t.version(name)
		if reached == replaced || slices.Contains(t.removed, name) {
			continue
		}
		one := model.PackageChange{Name: name, From: o.installed[name]}
		open := slices.DeleteFunc(slices.Clone(o.fixes[name]), func(fix string) bool { return reached != "" && o.compare(fix, reached) <= 0 })
		if candidate := o.candidates[name]; candidate != "" && reached == "" {
			open = append(open, candidate)
		}
		if len(open) > 0 {
			one.To = slices.MaxFunc(open, o.compare)
			left = append(left, one)
		}
	}
	return o.label(left)
}

// leftOutNames names the result of leftOut, or only its security updates.
func (o offers) leftOutNames(t transaction, securityOnly bool) (names []string) {
	for _, one := range o.leftOut(t) {
		if one.Security || !securityOnly {
			names = append(names, one.Name)
		}
	}
	return names
}

// updates lists the updates that t makes, and those that it leaves out for the reason that why gives.
func (o offers) updates(t transaction, why func(model.PackageChange) string) Updates {
	all := slices.DeleteFunc(o.label(t.changes), func(one model.PackageChange) bool { return one.From == "" })
	for _, one := range o.leftOut(t) {
		one.LeftOut = why(one)
		all = append(all, one)
	}
	slices.SortStableFunc(all, byName)
	return Updates{Packages: all, SecurityUnknown: o.unknown}
}

func (o offers) unknownError() error {
	return fmt.Errorf("%s, so it is not known which security updates the host lacks: "+
		"add the distribution's security repository, or leave out --security", o.unknown)
}

func namesOf(changes []model.PackageChange) (names []string) {
	for _, one := range changes {
		names = append(names, one.Name)
	}
	return names
}
