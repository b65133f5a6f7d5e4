package pkgmgr

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// Catalog is what a host's repositories offer for some packages.
type Catalog struct {
	Repositories []Repository       // those whose lists the host has
	Incomplete   bool               // it lacks the lists of another one
	Offers       map[string][]Offer // by package
}

// Repository is one source of packages.
type Repository struct {
	Address string    // apt's description of a list, or dnf's ID
	Name    string    // the same on all its mirrors; empty if it has none
	Date    time.Time // of its index; zero if that has none
}

func (r Repository) is(other Repository) bool {
	return r.Address == other.Address || r.Name != "" && r.Name == other.Name
}

// Offer is one version of a package in one repository.
type Offer struct {
	Version    string
	Repository Repository
	Halted     bool // its phasing is at 0%
	Aside      bool // the host would not take it, as with a backport
}

// A Fate is what has become of a frozen version in its repository.
type Fate int

const (
	Offered Fate = iota // or there is no evidence to the contrary
	Superseded
	Withdrawn
	Orphaned // its repository is no longer among the host's, and no other has it
)

// WithFate names the frozen changes of p that are Withdrawn, or those that are Orphaned, by the host's present lists.
func (p Patch) WithFate(ctx context.Context, wanted Fate, changes []model.PackageChange) (names []string, err error) {
	now, err := p.Manager.Catalog(ctx, Patch{}, changes)
	if err != nil {
		return nil, err
	}
	changes = lists.Without(changes, func(one model.PackageChange) bool { return one.To == Replaced })
	if !slices.ContainsFunc(changes, now.lacks) {
		return nil, nil
	}
	then, err := p.Manager.Catalog(ctx, p, changes)
	if err != nil {
		return nil, err
	}
	sources, err := p.Sources(ctx, changes)
	if err != nil {
		return nil, err
	}
	fate := func(one model.PackageChange) Fate { return now.fate(then, one, p.Manager.Compare) }
	for _, u := range patch.GroupUpdates(changes, sources) {
		// A later version may have other binaries, as each kernel has.
		superseded := slices.ContainsFunc(u.Binaries, func(one model.PackageChange) bool { return fate(one) == Superseded })
		for _, one := range u.Binaries {
			if !superseded && fate(one) == wanted {
				names = append(names, one.Name)
			}
		}
	}
	slices.Sort(names)
	return names, nil
}

func (c Catalog) lacks(one model.PackageChange) bool {
	return !slices.ContainsFunc(c.Offers[one.Name], func(o Offer) bool { return o.Version == one.To && !o.Halted })
}

// fate compares c with the catalog from which a change was frozen.
func (c Catalog) fate(then Catalog, one model.PackageChange, compare func(a, b string) int) Fate {
	var origins []Repository
	for _, o := range then.Offers[one.Name] {
		if o.Version == one.To {
			origins = append(origins, o.Repository)
		}
	}
	for _, o := range c.Offers[one.Name] {
		inReach := !o.Aside || slices.ContainsFunc(origins, o.Repository.is)
		if inReach && compare(o.Version, one.To) > 0 && !then.passedOver(one, o, compare) {
			return Superseded
		}
	}
	if !c.lacks(one) {
		return Offered
	}
	if system.IsNew(one) && len(c.Offers[one.Name]) == 0 { // its name may hold its version, so the update that needs it decides
		return Offered
	}
	var lags bool
	for _, origin := range origins {
		for _, present := range c.Repositories {
			if !present.is(origin) {
				continue
			}
			if !present.Date.Before(origin.Date) {
				return Withdrawn
			}
			lags = true
		}
	}
	if lags || c.Incomplete {
		return Offered
	}
	return Orphaned
}

// passedOver reports whether the freeze of a change from c has already decided against a later version, as a pin does against
// another series. That is so if c lists it, or if its repository lists a version in between. It then replaces nothing.
func (c Catalog) passedOver(one model.PackageChange, later Offer, compare func(a, b string) int) bool {
	return slices.ContainsFunc(c.Offers[one.Name], func(o Offer) bool {
		between := compare(o.Version, one.To) > 0 && compare(o.Version, later.Version) < 0
		sameSeries := between && o.Repository.is(later.Repository)
		return o.Version == later.Version || sameSeries
	})
}
