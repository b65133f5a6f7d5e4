package pkgmgr

import (
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model/patch"
)

// Mentions looks for a CVE id in the changelogs of installed packages, and leaves out a package without a readable one.
// It adds the binaries that are from an older version of the same source. It needs no root.
func Mentions(ctx context.Context, m Manager, id string, names []string) ([]system.Mention, error) {
	installed, err := m.Versions(ctx)
	if err != nil {
		return nil, err
	}
	behind := lagging(m, m.Builds(ctx), names)
	maps.DeleteFunc(installed, func(name, _ string) bool { return !slices.Contains(names, name) && behind[name] == "" })
	if len(installed) == 0 {
		return nil, nil
	}
	all, err := m.Mentions(ctx, id, installed)
	for _, name := range slices.Sorted(maps.Keys(behind)) {
		i := slices.IndexFunc(all, func(one system.Mention) bool { return one.Package == name })
		if i < 0 {
			i = len(all)
			all = append(all, system.Mention{Package: name, Version: installed[name]})
		}
		all[i].Behind = behind[name]
	}
	return all, err
}

// lagging maps each other binary to one in names that is from a later version of its source.
func lagging(m Manager, builds patch.Builds, names []string) map[string]string {
	behind := map[string]string{}
	for _, name := range slices.Sorted(slices.Values(names)) {
		own := builds[name]
		for other, b := range builds {
			related := b.Source == own.Source && b.Version != "" && own.Version != ""
			if related && m.Compare(b.Version, own.Version) < 0 && !slices.Contains(names, other) {
				behind[other] = name
			}
		}
	}
	return behind
}
