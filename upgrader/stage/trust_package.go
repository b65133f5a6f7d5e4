package stage

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/fsm"
)

// packageInfo is a package's signed metadata and release notes.
type packageInfo struct {
	digest string // of the archive
	proof  staging.Proof
	notes  string
}

// cacheInfo reads and caches an open package's metadata.
func (k *Keys) cacheInfo(pkg *staging.Package, a model.Archive) (v packageInfo, err error) {
	v.digest = a.Digest
	if v.proof, err = pkg.Proof(); err != nil {
		return v, err
	}
	if v.notes, err = pkg.Notes(); err != nil {
		return v, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.last = v
	return v, nil
}

// loadInfo returns a package's metadata from the cache, or from this member's copy.
func (k *Keys) loadInfo(ctx context.Context, a model.Archive) (packageInfo, error) {
	k.mu.Lock()
	last := k.last
	k.mu.Unlock()
	if last.digest == a.Digest {
		return last, nil
	}
	pkg, err := k.OpenPackage(ctx, a)
	if err != nil {
		return packageInfo{}, err
	}
	return k.cacheInfo(pkg, a)
}

// Describe returns a recorded package's details and signer, even if its keys are no longer trusted.
func (k *Keys) Describe(ctx context.Context, a model.Archive) (model.Package, error) {
	if !kind.StoresPackage(a) {
		return model.Package{}, model.Problemf(model.NotFound, "%s has no package", kind.OfArchive(a).Name(a))
	}
	v, err := k.loadInfo(ctx, a)
	if errors.Is(err, fsm.ErrNotFound) {
		return model.Package{}, model.Problemf(model.NotFound, "this member has no copy of the package of %s: ask another member", a.Version)
	}
	if err != nil {
		return model.Package{}, err
	}
	t, err := k.Now()
	if err != nil {
		return model.Package{}, err
	}
	t.AllowUnsigned = true
	facts, err := v.proof.Verify(t)
	if err != nil {
		return model.Package{}, err
	}
	p := model.Package{Digest: "sha256:" + a.Digest, Size: a.Size, Version: facts.Version, Platforms: append([]string{}, slices.Sorted(maps.Keys(facts.Images))...),
		Signer: facts.Signer, Trusted: facts.Trusted, Notes: v.notes, Migrations: []model.PackageMigration{}}
	if a.OfServices() {
		p.Platforms = platformsOf(a.Services)
	}
	for _, m := range a.Migrations {
		p.Migrations = append(p.Migrations, model.PackageMigration{Name: m.Name, Phase: m.Phase, Undo: m.Undo})
	}
	p.Keys, err = k.named(facts.Keys)
	return p, err
}

// platformsOf returns the platforms that services are built for. It returns none if the services
// run on every platform.
func platformsOf(builds []model.ServiceBuild) []string {
	all := []string{}
	for _, b := range builds {
		if b.Platform != "" {
			all = append(all, b.Platform)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// named returns the trusted keys among keys, with their names.
func (k *Keys) named(keys []string) ([]model.TrustedKey, error) {
	t, err := k.Trusted()
	return slices.DeleteFunc(t.Keys, func(key model.TrustedKey) bool { return !slices.Contains(keys, key.Key) }), err
}
