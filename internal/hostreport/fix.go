package hostreport

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/evidence"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/model"
)

// Fix holds what the updates of all hosts say about one CVE id.
type Fix struct {
	id     string
	bounds map[string]map[string]bounds // by distribution and package
}

// bounds holds the highest version that is known to lack a fix, and the lowest that is known to have it.
type bounds struct{ lacks, has string }

// NewFix returns a Fix that has learned nothing yet.
func NewFix(id string) *Fix { return &Fix{id: id, bounds: map[string]map[string]bounds{}} }

// Learn notes those of a host's pending or installed updates that name the id.
func (f *Fix) Learn(h evidence.Host, updates []model.DatedUpdate, fixes []model.Fixes) {
	updates, _ = f.narrow(updates, fixes)
	compare := system.VersionOrder(h.Installed)
	for _, one := range updates {
		if f.bounds[h.Distribution] == nil {
			f.bounds[h.Distribution] = map[string]bounds{}
		}
		b := f.bounds[h.Distribution][bare(one.Name)]
		if b.has == "" || compare(one.To, b.has) < 0 {
			b.has = one.To
		}
		if b.lacks == "" || one.From != "" && compare(one.From, b.lacks) > 0 {
			b.lacks = one.From
		}
		f.bounds[h.Distribution][bare(one.Name)] = b
	}
}

// Packages names the packages of a distribution whose updates name the id.
func (f *Fix) Packages(distribution string) []string {
	return slices.Sorted(maps.Keys(f.bounds[distribution]))
}

func bare(name string) string {
	name, _, _ = strings.Cut(name, ":")
	return name
}

// narrow returns the updates that name the id. A nil Fix keeps all.
func (f *Fix) narrow(updates []model.DatedUpdate, fixes []model.Fixes) (naming []model.DatedUpdate, only []model.Fixes) {
	if f == nil {
		return updates, fixes
	}
	var names []string
	for _, group := range fixes {
		if slices.Contains(group.CVEs, f.id) {
			names = append(names, group.Packages...)
		}
	}
	if names == nil {
		return nil, nil
	}
	naming = slices.DeleteFunc(slices.Clone(updates), func(one model.DatedUpdate) bool { return !slices.Contains(names, one.Name) })
	return naming, []model.Fixes{{Packages: names, CVEs: []string{f.id}}}
}

// judge returns the state of the fix on a host that has answered. pending holds its updates that name the id.
func (f *Fix) judge(s *Source, pending []model.DatedUpdate) (model.HostState, []string) {
	known := f.bounds[s.Distribution]
	if len(pending) > 0 {
		return model.HostPending, nil
	}
	if len(known) == 0 {
		return model.HostUnknown, append([]string{"no recorded update for its distribution names " + f.id}, s.unread()...)
	}
	compare := system.VersionOrder(s.Installed)
	found := map[model.HostState][]string{}
	for _, key := range slices.Sorted(maps.Keys(s.Installed)) {
		name, version := bare(key), s.Installed[key]
		b, named := known[name]
		switch {
		case !named:
		case b.lacks != "" && compare(version, b.lacks) <= 0:
			found[model.HostPending] = append(found[model.HostPending], fmt.Sprintf("%s %s lacks the fix", name, version))
		case compare(version, b.has) < 0:
			found[model.HostUnknown] = append(found[model.HostUnknown], fmt.Sprintf("it has %s %s, and the fix is known from %s on", name, version, b.has))
		case s.notInUse(name, b.has) != nil:
			found[model.HostInstalled] = s.notInUse(name, b.has)
		default:
			found[model.HostInUse] = append(found[model.HostInUse], name+" "+version)
		}
	}
	for _, state := range []model.HostState{model.HostPending, model.HostUnknown, model.HostInstalled, model.HostInUse} {
		if found[state] != nil {
			return state, found[state]
		}
	}
	packages := f.Packages(s.Distribution)
	why := slices.Concat([]string{"it has none of " + strings.Join(packages, ", ")}, s.doubts(), s.unread())
	if len(why) > 1 || slices.ContainsFunc(packages, isKernel) { // another package may need the fix
		return model.HostUnknown, why
	}
	return model.HostAbsent, why
}

func (s *Source) unread() []string {
	if slices.ContainsFunc(s.Fixes, func(f model.Fixes) bool { return f.Unknown != "" }) {
		return []string{"the CVE ids of some of its pending updates are unknown"}
	}
	return nil
}

func isKernel(name string) bool {
	return strings.HasPrefix(name, "linux-image-") || name == "kernel" || name == "kernel-core"
}

// notInUse says why the host may still run a package in a version before fixed. A status names only one replaced file
// of each unit, so any replaced code counts until the host has been seen without it.
func (s *Source) notInUse(name, fixed string) []string {
	if isKernel(name) {
		if running := s.kernelVersion(name); running == "" || system.VersionOrder(s.Installed)(running, fixed) < 0 {
			return []string{"it runs kernel " + s.Boot.Kernel}
		}
	}
	installed := s.Recorded
	for _, c := range s.Changes {
		if slices.ContainsFunc(c.Packages, func(one model.DatedUpdate) bool { return bare(one.Name) == name }) {
			installed = c.Ended
		}
	}
	if s.Settled > installed {
		return nil
	}
	return s.oldCode()
}

// kernelVersion returns the running kernel's version in the form of a kernel package's, or "".
func (s *Source) kernelVersion(name string) string {
	if !strings.HasPrefix(name, "linux-image-") {
		return s.Boot.Kernel[:max(0, strings.LastIndex(s.Boot.Kernel, "."))] // without its architecture
	}
	for key, version := range s.Installed {
		if strings.TrimSuffix(bare(key), "-unsigned") == "linux-image-"+s.Boot.Kernel {
			return version
		}
	}
	return ""
}
