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
	compare := system.VersionOrder(h.Installed)
	for _, one := range updates {
		if !f.namedBy(one, fixes) {
			continue
		}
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

func (f *Fix) namedBy(one model.DatedUpdate, fixes []model.Fixes) bool {
	return slices.Contains(FixesOf(fixes, one.Name).CVEs, f.id)
}

// narrow returns those of a host's updates that bring the fix or take it away, and the ids of the former. A nil Fix keeps all.
func (f *Fix) narrow(h evidence.Host, updates []model.DatedUpdate, fixes []model.Fixes) (kept []model.DatedUpdate, only []model.Fixes) {
	if f == nil {
		return updates, fixes
	}
	compare := system.VersionOrder(h.Installed)
	for _, one := range updates {
		b := f.bounds[h.Distribution][bare(one.Name)]
		known := b.lacks != "" && one.From != "" && !strings.HasPrefix(one.To, "(") // see model.PackageRemoved
		spans := func(low, high string) bool {
			return known && compare(low, b.lacks) <= 0 && compare(high, b.has) >= 0 && compare(low, high) < 0
		}
		if f.namedBy(one, fixes) || spans(one.From, one.To) {
			kept = append(kept, one)
			only = append(only, model.Fixes{Packages: []string{one.Name}, CVEs: []string{f.id}})
		} else if spans(one.To, one.From) {
			kept = append(kept, one)
		}
	}
	return kept, only
}

// judge returns the state of the fix on a host that has answered. pending holds its updates that bring it.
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
			why := fmt.Sprintf("it has %s %s, and the fix came with %s or earlier", name, version, b.has)
			found[model.HostUnknown] = append(found[model.HostUnknown], why)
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
