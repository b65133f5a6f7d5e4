package patch

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// This file finds the updates and the platforms that the first hosts do not prove.

// proofFacts come from the package lists of all hosts.
type proofFacts struct {
	updates   []model.PendingUpdate
	platforms map[string]patch.Platform // by ID
	// held has the updates that the first hosts leave out themselves, by name. Each has the age of the versions that it has superseded.
	held  map[string][]model.DatedUpdate
	first map[string]patch.Proof // the records of the first hosts, by name
	gone  []model.PackageVersion // see goneUpdates
}

// proofCache keeps the facts for fifty times as long as they took to read, since a large estate has megabytes of them.
type proofCache struct {
	sync.Mutex
	proofFacts
	expires time.Time
}

func (c *proofCache) read(f turn.ProofFacts, schedules []scheduleFacts) (proofFacts, error) {
	var first []string
	for _, s := range schedules {
		first = local.AppendMissing(first, s.first...)
	}
	if len(first) == 0 {
		return proofFacts{}, nil
	}
	c.Lock()
	defer c.Unlock()
	began := time.Now()
	if began.Before(c.expires) {
		return c.proofFacts, nil
	}
	all, err := listUpdates(f, "")
	if err != nil {
		return proofFacts{}, err
	}
	gone, err := goneUpdates(f.View.RecordedHost, all.Updates)
	if err != nil {
		return proofFacts{}, err
	}
	c.proofFacts = proofFacts{all.Updates, all.platforms, map[string][]model.DatedUpdate{}, map[string]patch.Proof{}, gone}
	for _, id := range first {
		name := f.Members[id].Name
		recorded, err := f.View.RecordedHost(name)
		if err != nil {
			return proofFacts{}, err
		}
		if c.first[name], err = f.Host(id); err != nil {
			return proofFacts{}, err
		}
		c.held[name] = those(recorded.Pending, func(one model.DatedUpdate) bool {
			return one.LeftOut != "" && one.LeftOut != system.LeftOutWithheld
		})
	}
	c.expires = began.Add(min(50*time.Since(began), time.Minute))
	return c.proofFacts, nil
}

func isStuck(u model.PendingUpdate) bool { return u.State == model.UpdateUnproven && u.Arrives == "" }

// goneUpdates returns the stuck updates that their hosts have downloaded, and for whose packages they no longer list any.
// The vendor has probably withdrawn them, so no first host could try them. A host that was never observed may still list them.
func goneUpdates(recordOf func(name string) (evidence.Host, error), updates []model.PendingUpdate) (gone []model.PackageVersion, _ error) {
	stuck := those(updates, isStuck)
	var hosts []string
	for _, u := range stuck {
		hosts = local.AppendMissing(hosts, u.Hosts...)
	}
	for i := 0; i < len(hosts) && len(stuck) > 0; i++ {
		h, err := recordOf(hosts[i])
		if err != nil {
			return nil, err
		}
		stuck = slices.DeleteFunc(stuck, func(u model.PendingUpdate) bool {
			if h.Heard == "" {
				return slices.Contains(u.Hosts, hosts[i])
			}
			return slices.ContainsFunc(h.Pending, func(one model.DatedUpdate) bool { return slices.Contains(u.Packages, one.Name) })
		})
	}
	for _, u := range stuck {
		gone = append(gone, model.PackageVersion{Package: u.Source, Version: u.Version})
	}
	return gone, nil
}

// unprovenUpdates finds the first hosts that keep an update from being proven, unless their next patch installs it, or they
// try a later version.
func unprovenUpdates(f facts) (all []wait) {
	for _, u := range f.updates {
		version := model.PackageVersion{Package: u.Source, Version: u.Version}
		stuck := isStuck(u) && !slices.Contains(f.gone, version)
		if !stuck || patch.CheckWithheld(version) != nil { // a host's text must not reach a command unchecked
			continue
		}
		for _, name := range u.WaitsFor {
			comes := func(own model.PendingUpdate) bool { return movesOn(name, u, own) }
			m, _ := f.Named(name)
			for _, s := range f.schedules {
				lacks := func(id string) bool { return slices.Contains(u.Hosts, f.Members[id].Name) }
				brings := slices.ContainsFunc(s.others, lacks) && (u.Security || !s.Security)
				if !brings || !slices.Contains(s.first, m.ID) || slices.ContainsFunc(f.updates, comes) || f.justAhead(name, u) {
					continue
				}
				s.Options = new(*s.Options)
				s.Options.Ignore = local.AppendMissing(slices.Clip(s.Options.Ignore), model.IgnoreUnproven)
				w := f.newWait("unproven", "unproven/"+s.Name, "", f.unprovenSince(name, u), u.Why, m.ID)
				if !s.NoReboot || !slices.ContainsFunc(u.Packages, system.IsBooted) { // its next patch starts what a failed turn has left
					w.Since = max(w.Since, f.installedAt(name, u))
				}
				w.names, w.version = []string{u.Source}, version.String()
				w.schedules = []scheduleFacts{s}
				all = append(all, w)
			}
		}
	}
	return all
}

// unavailableFixes finds the proven security updates that a withheld version has replaced. If that is a security update too,
// it has a wait of its own.
func unavailableFixes(f facts) (all []wait) {
	for _, u := range those(f.updates, isUnavailable) {
		version := model.PackageVersion{Package: u.Source, Version: u.Version}
		calls := func(other model.PendingUpdate) bool {
			return other.Source == u.Source && other.State == model.UpdateWithheld && other.Security
		}
		if !u.Security || slices.ContainsFunc(f.updates, calls) || patch.CheckWithheld(version) != nil {
			continue
		}
		for _, name := range u.Hosts {
			m, _ := f.Named(name)
			w := f.newWait("security-unavailable", "overdue/unavailable/"+u.Source, "", u.FirstSeen, "", m.ID)
			w.names, w.version = []string{u.Source}, version.String()
			w.schedules = f.schedulesOf(m.ID)
			all = append(all, w)
		}
	}
	return all
}

func isUnavailable(u model.PendingUpdate) bool { return u.State == model.UpdateUnavailable }

// unprovenSince counts a hold from the first version that it has kept back. Otherwise a package with frequent releases would never call.
func (f facts) unprovenSince(first string, u model.PendingUpdate) string {
	since := u.FirstSeen
	for _, one := range f.held[first] {
		if slices.Contains(u.Packages, one.Name) {
			since = min(since, one.FirstSeen)
		}
	}
	return since
}

// installedAt returns when a first host got an update, or "".
func (f facts) installedAt(first string, u model.PendingUpdate) (at string) {
	for _, name := range u.Packages {
		if p := f.first[first].Packages[system.BareName(name)]; p.Version == u.Version {
			at = max(at, p.Changed)
		}
	}
	return at
}

// movesOn reports whether another entry shows that a first host will install an update, or that a later version has taken its place.
func movesOn(first string, u, other model.PendingUpdate) bool {
	if other.Source != u.Source {
		return false
	}
	lacks := slices.Contains(other.Hosts, first)
	if patch.Platform(u.Platform).Compare(other.Version, u.Version) > 0 {
		return lacks && other.State != model.UpdateHeld || slices.Contains(other.Installed, first)
	}
	return other.Version == u.Version && other.State.Admits() && lacks
}

// listAge is how long a host may take to see a new version, since it refreshes once a day.
const listAge = 25 * time.Hour

// justAhead reports whether a first host has a later version of an update, which the other hosts may have yet to see.
func (f facts) justAhead(first string, u model.PendingUpdate) bool {
	h := f.first[first]
	return slices.ContainsFunc(u.Packages, func(name string) bool {
		binary, _, _ := strings.Cut(name, ":")
		p := h.Packages[binary]
		return p.Changed != "" && f.age(p.Changed) < listAge && h.Platform.Compare(p.Version, u.Version) > 0
	})
}

// untriedPlatforms returns the platforms of a schedule's hosts that none of its first hosts may have.
func (f facts) untriedPlatforms() (all []string) {
	for _, s := range f.schedules {
		for _, id := range s.others {
			same := func(first string) bool { return f.platforms[first] == f.platforms[id] || f.platforms[first] == "" }
			if len(s.first) > 0 && f.platforms[id] != "" && !slices.ContainsFunc(s.first, same) {
				all = local.AppendMissing(all, string(f.platforms[id]))
			}
		}
	}
	return all
}
