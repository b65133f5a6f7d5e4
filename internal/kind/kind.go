// Package kind tells the kinds of run apart. Each is a value in a package of its own, with the
// traits, units and words of package spec. It is pure.
package kind

import (
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/kind/self"
	"github.com/theseusd/theseus/internal/kind/servicerestart"
	"github.com/theseusd/theseus/internal/kind/serviceupgrade"
	"github.com/theseusd/theseus/internal/kind/spec"
	"github.com/theseusd/theseus/model"
)

// OfArchive returns the kind of the run that has an archive.
func OfArchive(a model.Archive) *spec.Kind {
	switch {
	case a.Hosts != nil:
		return &hostrun.Kind
	case !a.OfServices():
		return &self.Kind
	case a.Restart:
		return &servicerestart.Kind
	}
	return &serviceupgrade.Kind
}

// Of returns the kind of a run. Without a run, the rules for theseusd apply.
func Of(up *model.Upgrade) *spec.Kind {
	if up == nil {
		return &self.Kind
	}
	return OfArchive(up.Archive)
}

// UnitOf returns the unit of a row. m is the row's member.
func UnitOf(up *model.Upgrade, row model.Progress, m model.Member) spec.Unit {
	return Of(up).Unit(up, row, m)
}

// UnitOn returns a member's unit in the current pass. The member need not have a row.
func UnitOn(up *model.Upgrade, id string, m model.Member) spec.Unit {
	if row := up.Member(id); row != nil {
		return UnitOf(up, *row, m)
	}
	return UnitOf(up, model.Progress{ID: id}, m)
}

// StoresPackage reports whether the members keep a package for the run that has an archive.
func StoresPackage(a model.Archive) bool {
	return OfArchive(a).HasPackage || a.Hosts != nil && a.Hosts.Offline
}
