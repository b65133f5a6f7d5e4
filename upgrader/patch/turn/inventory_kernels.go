package turn

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// This file spells the kernel's plain name out for the root helper, which may be from a release that takes it for one source.

// WithKernels returns the names of packages, and the sources of this host's kernels if one of the names stands for them.
func (w *Inventory) WithKernels(ctx context.Context, names []string) []string {
	all := slices.Clip(names)
	for _, name := range names {
		if patch.IsKernelName(name) {
			all = local.AppendMissing(all, patch.KernelSources(name, w.PackageSources(ctx))...)
		}
	}
	return all
}

// WithFlavours is patch.WithFlavours for this host's kernels.
func (w *Inventory) WithFlavours(ctx context.Context, list []model.PackageVersion) []model.PackageVersion {
	if !slices.ContainsFunc(list, func(entry model.PackageVersion) bool { return patch.IsKernelName(entry.Package) }) {
		return list
	}
	return patch.WithFlavours(list, w.PackageSources(ctx))
}
