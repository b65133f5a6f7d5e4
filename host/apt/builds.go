package apt

import (
	"context"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// origin returns the source of b. A signed package names the version that it signs in Built-Using.
func (b binary) origin() model.Build {
	source := patch.CanonicalName(b.source)
	if source == b.source {
		return model.Build{Source: source, Version: b.sourceVersion}
	}
	for used := range strings.SplitSeq(b.builtUsing, ",") {
		if name, version, _ := strings.Cut(used, "("); strings.TrimSpace(name) == source {
			return model.Build{Source: source, Version: strings.Trim(version, "=) ")}
		}
	}
	return model.Build{Source: source}
}

// addBuilds adds the origins of the changes that builds lacks.
func addBuilds(ctx context.Context, options []string, builds patch.Builds, changes []model.PackageChange) error {
	var missing []string
	for _, one := range changes {
		if _, known := builds[one.Name]; !known {
			missing = append(missing, one.Name+"="+one.To)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	out, err := pkgmgr.Run(ctx, "apt-cache", slices.Concat(options, []string{"show"}, missing)...)
	offered := parseBinaries(out)
	for _, one := range changes {
		if b, found := findBinary(offered, one.Name, one.To); found {
			builds[one.Name] = b.origin()
		}
	}
	return err
}
