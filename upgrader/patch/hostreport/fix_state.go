package hostreport

import (
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
)

// judge returns the state of the fix on a host that has answered. pending holds its updates that bring it.
func (f *Fix) judge(s *Source, pending []model.DatedUpdate) (model.HostState, []string) {
	packages := f.Packages(s.Distribution)
	if len(pending) > 0 {
		return model.HostPending, nil
	}
	if len(packages) == 0 {
		return model.HostUnknown, append([]string{"no recorded update for its distribution names " + f.id}, s.unread()...)
	}
	found := map[model.HostState][]string{}
	if slices.ContainsFunc(packages, fromKernelSource) {
		state, why := f.judgeKernel(s)
		found[state] = why
	}
	for _, key := range slices.Sorted(maps.Keys(s.Installed)) {
		name := bare(key)
		if !slices.Contains(packages, name) || fromKernelSource(name) {
			continue
		}
		b := build{version: s.Installed[key], includes: func(other string) bool { return other == name }}
		state, why := f.judgeBuild(s, b, name+" "+b.version)
		why = slices.DeleteFunc(why, func(text string) bool { return slices.Contains(found[state], text) })
		found[state] = append(found[state], why...)
	}
	for _, m := range s.Mentions {
		b := build{version: m.Version, includes: func(name string) bool { return name == m.Package || name == m.Behind }}
		lags := m.Behind != "" && !fromKernelSource(m.Behind) // older kernels stay installed
		if lags && (f.missingFrom(s, b) || !f.presentIn(s, b)) {
			found[model.HostPending] = append(found[model.HostPending], m.Package+" "+m.Version+" is from an older source than "+m.Behind)
		}
	}
	for _, state := range []model.HostState{model.HostPending, model.HostUnknown, model.HostInstalled, model.HostInUse} {
		if found[state] != nil {
			return state, found[state]
		}
	}
	why := slices.Concat([]string{"it has none of " + strings.Join(packages, ", ")}, s.doubts(), s.unread())
	if len(why) > 1 { // another package may need the fix
		return model.HostUnknown, why
	}
	return model.HostAbsent, why
}

// build is one version of the packages that share their fixes.
type build struct {
	version  string
	includes func(name string) bool
}

// judgeBuild returns the state of an installed build. title names it in the remarks.
func (f *Fix) judgeBuild(s *Source, b build, title string) (model.HostState, []string) {
	if f.missingFrom(s, b) {
		return model.HostPending, []string{title + " lacks the fix"}
	}
	if !f.presentIn(s, b) {
		return model.HostUnknown, []string{"neither a changelog nor an update of this host shows that " + title + " has the fix"}
	}
	if why := s.notInUse(b); why != nil {
		return model.HostInstalled, why
	}
	return model.HostInUse, []string{title}
}

// missingFrom reports whether an update from b names the id, on any host of the distribution.
func (f *Fix) missingFrom(s *Source, b build) bool {
	for name, steps := range f.steps[s.Distribution] {
		if b.includes(name) && slices.ContainsFunc(steps, func(one step) bool { return one.from == b.version }) {
			return true
		}
	}
	return false
}

// presentIn reports whether the host's own changelogs or updates show that b has the fix.
func (f *Fix) presentIn(s *Source, b build) bool {
	var hasChangelog bool
	for _, m := range s.Mentions {
		if b.includes(m.Package) && m.Version == b.version {
			if m.Named {
				return true
			}
			hasChangelog = true
		}
	}
	compare := system.VersionOrder(s.Installed)
	for _, c := range s.Changes {
		for _, one := range c.Packages {
			if !b.includes(bare(one.Name)) || !f.namedBy(one, c.Fixes) {
				continue
			}
			follows := !hasChangelog && branch(b.version) == branch(one.To) && compare(b.version, one.To) > 0
			if one.To == b.version || follows {
				return true
			}
		}
	}
	return false
}

// branch returns a version without the number that counts its updates, as in 1.2-1+deb12u3 or 1.2-1ubuntu0.3.
func branch(version string) string { return strings.TrimRight(version, "0123456789") }

func (s *Source) unread() []string {
	if slices.ContainsFunc(s.Fixes, func(f model.Fixes) bool { return f.Unknown != "" }) {
		return []string{"the CVE ids of some of its pending updates are unknown"}
	}
	return nil
}

// notInUse says why the host may still run a version from before b. A status names only one replaced file
// of each unit, so any replaced code counts until the host has been seen without it.
func (s *Source) notInUse(b build) []string {
	installed := s.Recorded
	for _, c := range s.Changes {
		if slices.ContainsFunc(c.Packages, func(one model.DatedUpdate) bool { return b.includes(bare(one.Name)) && one.To == b.version }) {
			installed = c.Ended
		}
	}
	if s.Settled > installed {
		return nil
	}
	return s.oldCode()
}
