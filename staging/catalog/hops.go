package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
)

// The code in hops*.go plans the upgrades that lead through a catalog to a version of Theseus or of a service.

// Position holds the versions that a cluster runs.
type Position struct {
	Theseus  string              // the cluster version
	Services map[string][]string // by adopted service, the version on each of its hosts
	Hosts    map[string][]string // the names of those hosts, in the same order; nil after an upgrade
}

// Hop is one upgrade.
type Hop struct {
	From string
	Item Item
	// OneWay describes each point of no return that comes before the hop's completion.
	OneWay []string
}

// Hop returns the upgrade from p to an item, whether or not the rules allow it.
func (p Position) Hop(it Item) Hop {
	if !it.OfServices() {
		return Hop{From: p.Theseus, Item: it}
	}
	h := Hop{Item: it}
	for _, s := range p.adopted(it) {
		lowest := slices.MinFunc(p.Services[s.Name], manifest.Compare)
		if h.From == "" || s.Name == it.Name {
			h.From = lowest
		}
		rule := manifest.RollbackOf(model.ServiceBuild{Version: s.Version, Rollback: s.Rollback}, lowest)
		if text := manifest.PointText(s.Name, s.Version, rule); text != "" {
			h.OneWay = append(h.OneWay, text)
		}
	}
	return h
}

// adopted returns the services of an item that some host has adopted.
func (p Position) adopted(it Item) []Service {
	return lists.Without(it.Services, func(s Service) bool { return len(p.Services[s.Name]) == 0 })
}

// After returns the position after an upgrade to an item.
func (p Position) After(it Item) Position {
	if !it.OfServices() {
		p.Theseus = it.Version
		return p
	}
	p.Services, p.Hosts = maps.Clone(p.Services), nil
	for _, s := range p.adopted(it) {
		p.Services[s.Name] = []string{s.Version}
	}
	return p
}

// Runs reports whether the cluster, or every host of the item's services, is at the item's version.
func (p Position) Runs(it Item) bool {
	if !it.OfServices() {
		return release.Same(p.Theseus, it.Version)
	}
	for _, s := range p.adopted(it) {
		if slices.ContainsFunc(p.Services[s.Name], func(v string) bool { return !manifest.SameVersion(v, s.Version) }) {
			return false
		}
	}
	return len(p.adopted(it)) > 0
}

// Ahead reports whether the cluster, or a host of the item's services, is past the item's version.
func (p Position) Ahead(it Item) bool {
	if !it.OfServices() {
		return release.Older(it.Version, p.Theseus)
	}
	return slices.ContainsFunc(it.Services, func(s Service) bool {
		return slices.ContainsFunc(p.Services[s.Name], func(v string) bool { return manifest.Lower(s.Version, v) })
	})
}

// Refusal returns why the version rules forbid one upgrade from p to an item, or "".
func (p Position) Refusal(it Item) string {
	if !it.OfServices() {
		r := it.Release()
		if v := release.Decide(p.Theseus, it.Version, release.Options{Lowest: r.From, Skips: r.Skips}); !v.Allowed {
			return v.Reason
		}
	}
	for _, s := range it.Services {
		for _, running := range p.Services[s.Name] {
			if err := manifest.MayFollow(s.Version, s.From, running); err != nil {
				return fmt.Sprintf("%s: %v", s.Name, err)
			}
		}
	}
	return ""
}

// RaisesLimit returns an explanation if a max-unavailable value exceeds the limit of every service in an
// item. Otherwise it returns "".
func (p Position) RaisesLimit(it Item, value string) (why string) {
	for _, s := range p.adopted(it) {
		hosts := len(p.Services[s.Name])
		allowed := manifest.Unavailable(s.MaxUnavailable, hosts)
		if manifest.Unavailable(value, hosts) <= allowed {
			return ""
		}
		why = fmt.Sprintf("the manifest of %s %s allows %d of %s to be down", s.Name, s.Version, allowed, model.Counted(hosts, "host"))
	}
	return why
}

// ErrArrived is wrapped in PlanHops's error if the target version is already running.
var ErrArrived = model.Problemf(model.Refused, "there is nothing to upgrade")

// PlanHops returns the fewest hops from p to the target, and recommendations. Among equally short
// paths it prefers later versions. Every hop but the last is a stable item. items are sorted as
// a catalog returns them.
func PlanHops(p Position, target Item, items []Item) (path []Hop, warnings []string, err error) {
	switch {
	case target.OfServices() && len(p.adopted(target)) == 0:
		return nil, nil, model.Problemf(model.NotFound, "no host has adopted %s: run `theseus service adopt` on each host that runs it, and see `theseus service list`", target.Name)
	case p.Runs(target):
		return nil, nil, fmt.Errorf("the cluster runs %s %s already: %w", target.Name, target.Version, ErrArrived)
	case p.Ahead(target):
		return nil, nil, model.Problemf(model.Refused, "%s %s is older than a running version, and a downgrade is not supported: name a later version; `theseus status` shows the running ones", target.Name, target.Version)
	}
	steps := lists.Without(items, func(it Item) bool {
		return it.Name != target.Name || it.Channel != Stable || !manifest.Lower(it.Version, target.Version)
	})
	steps = append([]Item{target}, steps...)
	if target.OfServices() {
		path, err = ofServices(p, steps)
		return path, nil, err
	}
	return ofTheseus(p, steps)
}

// ofTheseus returns the upgrade path of Theseus itself to steps[0].
func ofTheseus(p Position, steps []Item) (path []Hop, warnings []string, err error) {
	var known []release.Release
	byReference := map[string]Item{}
	for _, it := range steps {
		r := it.Release()
		known, byReference[it.Reference()] = append(known, release.Release{Version: r.Version, Lowest: r.From, Skips: r.Skips, Source: it.Reference()}), it
	}
	way, err := release.Path(p.Theseus, steps[0].Version, known)
	if err != nil {
		return nil, nil, model.Problemf(model.Refused, "%v", err)
	}
	var missing []string
	for _, h := range way.Hops {
		if h.Source == "" {
			missing = append(missing, h.To)
		}
		path = append(path, Hop{From: h.From, Item: byReference[h.Source]})
	}
	if len(missing) > 0 {
		return nil, nil, model.Problemf(model.Refused, "there is no upgrade path from %s to %s: the catalog has no stable package of %s %s: add the missing package, and build the catalog again",
			p.Theseus, steps[0].Version, staging.Product, strings.Join(missing, ", "))
	}
	return path, way.Warn, nil
}

// ofServices returns the path to steps[0], by a breadth-first search that tries later versions first.
func ofServices(p Position, steps []Item) ([]Hop, error) {
	type visit struct {
		at   Position
		path []Hop
	}
	queue, seen := []visit{{at: p}}, make([]bool, len(steps))
	for ; len(queue) > 0; queue = queue[1:] {
		v := queue[0]
		for i, it := range steps {
			if seen[i] || len(p.adopted(it)) == 0 || v.at.Runs(it) || v.at.Refusal(it) != "" {
				continue
			}
			path := append(slices.Clone(v.path), v.at.Hop(it))
			if i == 0 {
				return path, nil
			}
			seen[i], queue = true, append(queue, visit{v.at.After(it), path})
		}
	}
	return nil, noPath(p, steps, seen)
}

// noPath returns an error that names the latest reachable version, and explains why the next one is
// unreachable.
func noPath(p Position, steps []Item, reached []bool) error {
	target, at := steps[0], p
	if last := slices.Index(reached, true); last >= 0 {
		at = p.After(steps[last])
	} else if err := leftBehind(p, steps); err != nil {
		return err
	}
	next := target
	for _, it := range steps {
		if !at.Runs(it) && !at.Ahead(it) && at.Refusal(it) != "" {
			next = it
		}
	}
	return model.Problemf(model.Refused, "there is no upgrade path from %s %s to %s: the stable packages of the catalog reach only %s; after that, %s",
		target.Name, p.Hop(target).From, target.Version, at.Hop(target).From, at.Refusal(next))
}
