// Package kind distinguishes the kinds of run, such as an upgrade of theseusd or a patch. Each kind is a
// spec.Kind; that of a patch is in model/patch. This package does no I/O.
package kind

import (
	"cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
)

// marked lists the kinds that have a mark in the record. An upgrade of theseusd, the oldest kind, has none.
var marked = []*spec.Kind{&patch.Kind, &ServiceUpgrade, &ServiceRestart}

// OfArchive returns the kind of run that archive a describes.
func OfArchive(a model.Archive) *spec.Kind {
	for _, k := range marked {
		if k.Marks(a) {
			return k
		}
	}
	return &Self
}

// Ignorable returns the names of the kinds' own findings that --ignore accepts.
func Ignorable() (names []string) {
	for _, k := range marked {
		names = append(names, k.Ignorable()...)
	}
	return names
}

// Of returns the kind of a run. Without a run, the rules for theseusd apply.
func Of(up *model.Upgrade) *spec.Kind {
	if up == nil {
		return &Self
	}
	return OfArchive(up.Archive)
}

// UnitOf returns the spec.Unit for a row, which is one member's entry in a run. m is that member.
func UnitOf(up *model.Upgrade, row model.Progress, m model.Member) spec.Unit {
	return Of(up).Unit(up, row, m)
}

// UnitOn returns a member's spec.Unit in the current pass, even if the member takes no part in that pass.
func UnitOn(up *model.Upgrade, id string, m model.Member) spec.Unit {
	if row := up.Member(id); row != nil {
		return UnitOf(up, *row, m)
	}
	return UnitOf(up, model.Progress{ID: id}, m)
}

// LeftDown names the services that are unhealthy on a host whose turn has ended badly, by its member's last report. Package fsm
// applies the log by this rule.
func LeftDown(up *model.Upgrade, row model.Progress, m model.Member) (services []string) {
	k := Of(up)
	if !k.LeftIll(row) && !row.LeftUnhealthy {
		return nil
	}
	for _, in := range m.Services {
		touched := k.TakesHost || in.Service == row.Service
		if touched && !in.Healthy {
			services = append(services, in.Service)
		}
	}
	return services
}

// StoresPackage reports whether the members store a package file for the run that archive a describes.
func StoresPackage(a model.Archive) bool {
	k := OfArchive(a)
	return k.HasPackage && !a.Return || k.StoresFile(a)
}

// Dispatched reports whether each host of a run begins as soon as its groups allow; see model/spec/dispatch.go. up may be nil.
func Dispatched(up *model.Upgrade) bool { return Of(up).TakesHost && up.Options.Beside() }

// TakesBack returns the ID of the run whose change the current turn of up reverts, or "". up must have a turn.
func TakesBack(up *model.Upgrade) string {
	switch {
	case up.Turn.Back:
		return up.ID
	case up.Archive.Hosts != nil:
		return up.Archive.Hosts.UndoOf
	}
	return ""
}

// Noun returns the word for a run in lists: its variant, or the ID of its kind.
func Noun(up *model.Upgrade) string { return cmp.Or(Of(up).Variant(up.Archive), Of(up).ID) }

// StepWord names a step for people. work is nil except in a run of hosts.
func StepWord(step string, work *model.HostWork) string {
	switch {
	case model.Step(step) != model.StepLeaving:
		return step
	case work == nil:
		return "restarting"
	}
	return cmp.Or(string(work.Stage), "working")
}
