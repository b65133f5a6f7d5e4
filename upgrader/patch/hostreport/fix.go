package hostreport

import (
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
)

// Fix holds what the updates of all hosts say about one CVE id: the packages concerned, and versions that lack the fix.
// It never shows that a host has the fix, since one member must not vouch for another.
type Fix struct {
	id    string
	steps map[string]map[string][]step // by distribution and package
}

// step is an update that names the id. It says nothing about a third version, which may be from another branch.
type step struct{ from, to string }

// NewFix returns a Fix that has learned nothing yet.
func NewFix(id string) *Fix { return &Fix{id: id, steps: map[string]map[string][]step{}} }

// Learn notes those of a host's pending or installed updates that name the id.
func (f *Fix) Learn(h evidence.Host, updates []model.DatedUpdate, fixes []model.Fixes) {
	for _, one := range updates {
		known := f.steps[h.Distribution][bare(one.Name)]
		if !f.namedBy(one, fixes) || slices.Contains(known, step{one.From, one.To}) {
			continue
		}
		if f.steps[h.Distribution] == nil {
			f.steps[h.Distribution] = map[string][]step{}
		}
		f.steps[h.Distribution][bare(one.Name)] = append(known, step{one.From, one.To})
	}
}

// Packages names the packages of a distribution whose updates name the id.
func (f *Fix) Packages(distribution string) []string {
	return slices.Sorted(maps.Keys(f.steps[distribution]))
}

// Changelogs names the installed packages of a host whose changelogs could show the fix.
func (f *Fix) Changelogs(s model.HostStatus) (names []string) {
	packages := f.Packages(s.Distribution)
	ofKernel := slices.ContainsFunc(packages, fromKernelSource)
	for key := range s.Installed {
		name := bare(key)
		sameSource := ofKernel && fromKernelSource(name)
		if sameSource || slices.Contains(packages, name) {
			names = append(names, name)
		}
	}
	return names
}

func bare(name string) string {
	name, _, _ = strings.Cut(name, ":")
	return name
}

func (f *Fix) namedBy(one model.DatedUpdate, fixes []model.Fixes) bool {
	return slices.Contains(FixesOf(fixes, one.Name).CVEs, f.id)
}

// narrow returns those of a host's updates that bring the fix or may take it away, and the ids of the former. A nil Fix keeps all.
func (f *Fix) narrow(h evidence.Host, updates []model.DatedUpdate, fixes []model.Fixes) (kept []model.DatedUpdate, only []model.Fixes) {
	if f == nil {
		return updates, fixes
	}
	compare := system.VersionOrder(h.Installed)
	for _, one := range updates {
		steps := f.steps[h.Distribution][bare(one.Name)]
		replaces := one.From != "" && !strings.HasPrefix(one.To, "(") // see model.PackageRemoved
		reverses := func(s step) bool { return compare(one.From, s.to) >= 0 && compare(one.To, s.to) < 0 }
		if f.namedBy(one, fixes) || slices.Contains(steps, step{one.From, one.To}) {
			kept = append(kept, one)
			only = append(only, model.Fixes{Packages: []string{one.Name}, CVEs: []string{f.id}})
		} else if replaces && slices.ContainsFunc(steps, reverses) {
			kept = append(kept, one)
		}
	}
	return kept, only
}
