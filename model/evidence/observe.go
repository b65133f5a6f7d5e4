package evidence

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

const (
	// heartbeat is the longest time between two records of a host that does not change.
	heartbeat = 12 * time.Hour
	// silence is the time without a record that enters a host's history.
	silence = 2 * heartbeat
)

// Settled reports whether a host is known to run only the code that is installed.
func Settled(s model.HostStatus) bool {
	return s.NeedsReboot == model.NeedNo && s.FailedKernel == "" && len(s.NeedsRestart)+len(s.Stale) == 0
}

// Observe returns the state of a host that has answered with s outside a turn, and the changes that no turn explains.
// due reports whether they are worth a record.
func Observe(old Host, s model.HostStatus, now time.Time) (h Host, changes []model.HostChange, due bool) {
	h = Host{Revision: old.Revision, Recorded: cmp.Or(old.Recorded, model.Stamp(now)), Heard: model.Stamp(now), Settled: old.Settled,
		Refreshed: s.Refreshed, Distribution: s.Distribution, Boot: model.Boot{ID: s.BootID, Kernel: s.Kernel},
		Installed: s.Installed, Fixes: append([]model.Fixes(nil), s.Fixes...), Former: slices.Clone(old.Former)}
	if Settled(s) {
		h.Settled = h.Heard
	}
	for _, one := range s.Packages {
		h.Pending = append(h.Pending, model.DatedUpdate{PackageChange: one, FirstSeen: old.pendingSince(one, h.Heard)})
	}
	// An update that is no longer offered may just have been installed. Its age is remembered for the record of that change.
	for _, one := range old.Pending {
		i := slices.IndexFunc(s.Packages, func(p model.PackageChange) bool { return p.Name == one.Name && p.From == one.From })
		switch {
		case i < 0:
			h.remember(one)
		case s.Packages[i].To != one.To: // a run may still install the superseded version
			rest := s.Packages[i]
			rest.From = one.To
			h.remember(model.DatedUpdate{PackageChange: rest, FirstSeen: h.Heard})
		}
	}
	if old.Heard == "" {
		return h, nil, true
	}
	// An audit must be able to tell "nothing changed" from "nobody looked".
	if old.Heard < model.Stamp(now.Add(-silence)) {
		changes = append(changes, model.HostChange{Kind: model.ChangeSilence, Began: old.Heard, Ended: h.Heard})
	}
	switched := switchedManager(old, h)
	if switched { // otherwise every package would count as removed and installed again
		old.Installed = h.Installed
		old.Turns = nil
	}
	if found := unexplained(old, h); found.Packages != nil || found.Booted != "" {
		changes = append(changes, found)
	}
	// Every record is a write to the log of all members, so a host that has not changed writes only its heartbeat.
	differs := !slices.Equal(old.Pending, h.Pending) || !reflect.DeepEqual(old.Fixes, h.Fixes) || Settled(s) && old.Settled != old.Heard
	return h, changes, switched || differs || changes != nil || old.Turns != nil || old.Heard < model.Stamp(now.Add(-heartbeat))
}

// switchedManager reports whether two observations come from different package managers, as after a change of host.yaml.
// Their lists then have no key in common, because apt and dnf name the architectures differently.
func switchedManager(old, h Host) bool {
	for key := range h.Installed {
		if _, known := old.Installed[key]; known {
			return false
		}
	}
	return len(old.Installed) > 0 && len(h.Installed) > 0
}

// pendingSince is like firstSeen, but an update loses the age of a superseded version once that is installed.
func (h *Host) pendingSince(one model.PackageChange, now string) string {
	for _, list := range [][]model.DatedUpdate{h.Pending, h.Former} {
		for _, old := range list {
			if old.Name == one.Name && old.From == one.From && old.To == one.To {
				return min(now, old.FirstSeen)
			}
		}
	}
	return h.firstSeen(one, now)
}

// unexplained returns the differences between two observations that are not the work of turns.
func unexplained(old, h Host) model.HostChange {
	c := model.HostChange{Kind: model.ChangeFound, Began: old.Heard, Ended: h.Heard}
	if old.Boot.ID != h.Boot.ID {
		c.Booted = h.Boot.Kernel
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(old.Installed)), maps.Keys(h.Installed))
	slices.Sort(keys)
	native := nativeArchitecture(keys)
	for _, key := range slices.Compact(keys) {
		name := key
		if bare, arch, _ := strings.Cut(key, ":"); arch == native || portable(arch) {
			name = bare
		}
		// Follow the version through the turns. Each gap before, between or after them is somebody else's change.
		version := old.Installed[key]
		for _, one := range old.Turns {
			if one.Name == name || one.Name == key {
				old.addFound(&c, name, version, cmp.Or(one.From, version))
				version = one.To
			}
		}
		old.addFound(&c, name, version, h.Installed[key])
	}
	return c
}

// addFound adds a package to c if its versions differ. An update that was pending brings its age and its CVE ids.
func (h *Host) addFound(c *model.HostChange, name, from, to string) {
	if strings.HasPrefix(from, "(") { // such as model.PackageRemoved
		from = ""
	}
	if from == to {
		return
	}
	i := slices.IndexFunc(h.Pending, func(one model.DatedUpdate) bool { return one.Name == name && one.From == from && one.To == to })
	if i < 0 {
		one := model.PackageChange{Name: name, From: from, To: cmp.Or(to, model.PackageRemoved), SecurityUnknown: from != "" && to != ""}
		c.Packages = append(c.Packages, model.DatedUpdate{PackageChange: one})
		if one.SecurityUnknown {
			addFixes(c, name, model.Fixes{Unknown: "the update was not seen pending"})
		}
		return
	}
	one := h.Pending[i]
	one.LeftOut = ""
	c.Packages = append(c.Packages, one)
	for _, f := range h.Fixes {
		if slices.Contains(f.Packages, name) {
			addFixes(c, name, f)
		}
	}
}

func addFixes(c *model.HostChange, name string, f model.Fixes) {
	for i, known := range c.Fixes {
		if known.Unknown == f.Unknown && slices.Equal(known.CVEs, f.CVEs) {
			c.Fixes[i].Packages = append(known.Packages, name)
			return
		}
	}
	f.Packages = []string{name}
	c.Fixes = append(c.Fixes, f)
}

func portable(architecture string) bool { return architecture == "all" || architecture == "noarch" }

// nativeArchitecture returns the most frequent architecture among keys of the form name:architecture.
func nativeArchitecture(keys []string) (native string) {
	count := map[string]int{}
	for _, key := range keys {
		_, arch, _ := strings.Cut(key, ":")
		count[arch]++
		if !portable(arch) && count[arch] > count[native] {
			native = arch
		}
	}
	return native
}
