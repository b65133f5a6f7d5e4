package dnf

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// offer is a version of a package in one repository.
type offer struct {
	version, repository string
	build               model.Build
}

var offerRow = lazyregexp.New(`(?m)^(\S+) (\w+) (?:0:)?(\S+) (\S+) (?:` + sourceRPM + `)?`)

// query returns the available versions of the packages in changes, by name.
func query(ctx context.Context, options []string, changes []model.PackageChange) (map[string][]offer, error) {
	const format = "--queryformat=%{name} %{arch} %{epoch}:%{version}-%{release} %{repoid} %{sourcerpm}"
	args := slices.Concat(options, []string{"--quiet", "repoquery", format})
	for _, one := range changes {
		args = append(args, system.BareName(one.Name))
	}
	out, err := pkgmgr.Run(ctx, "dnf", args...)
	all := map[string][]offer{}
	for _, m := range offerRow.FindAllStringSubmatch(out, -1) {
		if name := rpmName(m[1], m[2]); m[2] != "src" {
			all[name] = append(all[name], offer{m[3], m[4], model.Build{Source: patch.CanonicalName(m[5]), Version: m[6]}})
		}
	}
	return all, err
}

// origins finds the builds of changes. It asks dnf once for each package.
type origins struct {
	offers map[string][]offer
	builds patch.Builds
}

func (o origins) add(ctx context.Context, changes []model.PackageChange) error {
	missing := lists.Without(changes, func(one model.PackageChange) bool { return o.offers[one.Name] != nil })
	if len(missing) > 0 {
		more, err := query(ctx, cached, missing)
		if err != nil {
			return err
		}
		maps.Copy(o.offers, more)
	}
	for _, one := range changes {
		for _, offer := range o.offers[one.Name] {
			if offer.version == one.To && offer.build.Source != "" {
				o.builds[one.Name] = offer.build
			}
		}
	}
	return nil
}

// lenient makes dnf pass over a repository that is missing in its cache.
var lenient = []string{"--cacheonly", "--setopt=cachedir=" + cacheDir, "--setopt=*.skip_if_unavailable=1"}

var (
	repositoryRow   = lazyregexp.New(`(?m)^\S+ +\S`)
	repositoryField = lazyregexp.New(`(?m)^Repo-(id|updated) *: (.*)`)
)

// Catalog implements pkgmgr.Manager.
func (Manager) Catalog(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) (c pkgmgr.Catalog, err error) {
	options := slices.Concat(lenient, unlocked)
	if p.Dir != "" {
		options = slices.Concat(frozenOptions(p), unlocked, []string{"--cacheonly"})
	}
	out, err := pkgmgr.Run(ctx, "dnf", slices.Concat(options, []string{"--quiet", "repoinfo"})...)
	if err != nil {
		return c, err
	}
	repositories := map[string]pkgmgr.Repository{}
	var r pkgmgr.Repository
	for _, m := range repositoryField.FindAllStringSubmatch(out, -1) {
		if m[1] == "id" {
			r = pkgmgr.Repository{Address: m[2]}
		} else if r.Date, err = time.ParseInLocation(time.ANSIC, m[2], time.Local); err != nil {
			return c, fmt.Errorf("read the date of the repository %s: %w", r.Address, err)
		}
		repositories[r.Address] = r
	}
	c.Repositories = slices.Collect(maps.Values(repositories))
	if out, err = pkgmgr.Run(ctx, "dnf", slices.Concat(options, []string{"--quiet", "repolist"})...); err != nil {
		return c, err
	}
	const heading = 1
	c.Incomplete = len(repositoryRow.FindAllStringSubmatch(out, -1))-heading > len(repositories)
	offers, err := query(ctx, options, changes)
	c.Offers = map[string][]pkgmgr.Offer{}
	for name, all := range offers {
		for _, o := range all {
			c.Offers[name] = append(c.Offers[name], pkgmgr.Offer{Version: o.version, Repository: repositories[o.repository],
				Aside: isForeign(model.PackageChange{To: o.version})})
		}
	}
	return c, err
}
