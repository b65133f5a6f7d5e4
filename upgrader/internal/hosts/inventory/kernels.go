package inventory

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/internal/estate/update"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
)

// This file spells the kernel's plain name out for the root helper, which may be from a release that takes it for one source.

// WithKernels returns the names of packages, and the sources of this host's kernels if one of the names stands for them.
func (w *Inventory) WithKernels(ctx context.Context, names []string) []string {
	all := slices.Clip(names)
	for _, name := range names {
		if update.IsKernelName(name) {
			all = local.AppendMissing(all, update.KernelSources(name, w.PackageSources(ctx))...)
		}
	}
	return all
}

// WithFlavours is update.WithFlavours for this host's kernels.
func (w *Inventory) WithFlavours(ctx context.Context, list []model.PackageVersion) []model.PackageVersion {
	if !slices.ContainsFunc(list, func(entry model.PackageVersion) bool { return update.IsKernelName(entry.Package) }) {
		return list
	}
	return update.WithFlavours(list, w.PackageSources(ctx))
}
