package apt

import (
	"context"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// KeptBack implements pkgmgr.Manager. The pins are too low for a downgrade.
func (Manager) KeptBack(ctx context.Context, p pkgmgr.Patch, _ pkgmgr.Versions, changes []model.PackageChange) ([]string, error) {
	if err := pin(p, changes); err != nil {
		return nil, err
	}
	t, err := rehearse(ctx, p, lists.Without(changes, system.IsNew))
	return t.Lacks(changes), err
}

// Barred implements pkgmgr.Manager.
func (Manager) Barred(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) (names []string, err error) {
	held, err := heldPackages(ctx)
	if err != nil {
		return nil, err
	}
	sources, frozen, err := ownPolicies(ctx, Options(p), changes)
	if err != nil {
		return nil, err
	}
	var present map[string]Policy                                          // a pin may name the address of a new mirror
	if !disk.Exists(p.File("sources.list")) && lacksSource(ctx, sources) { // an offline patch has its own source
		if _, present, err = ownPolicies(ctx, nil, changes); err != nil {
			return nil, err
		}
		if names, err = p.WithFate(ctx, pkgmgr.Orphaned, changes); err != nil {
			return nil, err
		}
	}
	for _, one := range changes {
		byHand := system.IsNew(one) && frozen[one.Name].Installed != ""
		pinned := frozen[one.Name].Candidate != one.To && present[one.Name].Candidate != one.To
		if !byHand && (held[system.BareName(one.Name)] || pinned) {
			names = append(names, one.Name)
		}
	}
	return names, nil
}

// lacksSource reports whether the host no longer has the source of a frozen list. Sources that apt cannot read show nothing.
func lacksSource(ctx context.Context, frozen indexes) bool {
	present, err := readIndexes(ctx, nil)
	for address := range frozen {
		if _, has := present[address]; !has {
			return err == nil
		}
	}
	return false
}

// ownPolicies is ReadPolicies within the host's release, and without halted candidates.
func ownPolicies(ctx context.Context, options []string, changes []model.PackageChange) (indexes, map[string]Policy, error) {
	own, err := ownRelease(ctx, options)
	if err != nil {
		return nil, nil, err
	}
	defer own.close()
	policies, _, err := own.skipHalted(ctx, changes)
	return own.indexes, policies, err
}

// Catalog implements pkgmgr.Manager.
func (Manager) Catalog(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) (pkgmgr.Catalog, error) {
	var options []string
	if p.Dir != "" {
		options = Options(p)
	}
	all, policies, err := ownPolicies(ctx, options, changes)
	c := pkgmgr.Catalog{Offers: map[string][]pkgmgr.Offer{}}
	for _, x := range all {
		if x.fetched {
			c.Repositories = append(c.Repositories, x.Repository)
		} else {
			c.Incomplete = true
		}
	}
	for name, policy := range policies {
		for _, b := range policy.builds {
			x := all[b.source]
			c.Offers[name] = append(c.Offers[name], pkgmgr.Offer{Version: b.version, Repository: x.Repository,
				Halted: b.halted && !x.isSecurity(), Aside: b.version != policy.Candidate}) // a security archive phases nothing
		}
	}
	return c, err
}
