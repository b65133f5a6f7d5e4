package staging

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/model"
)

// checkMigrations checks that every platform has a migrations directory if m declares migrations, and that no
// other migrations directory is given.
func (r Recipe) checkMigrations(m Manifest) error {
	for _, one := range m.Migrations {
		if one.Name == model.RestartAction { // not refused in a manifest, since a package of an earlier release must still open
			return model.Problemf(model.Refused, "build the package: %q is the name of a built-in job: rename the migration", one.Name)
		}
	}
	for _, platform := range slices.Sorted(maps.Keys(r.Migrations)) {
		switch {
		case len(m.Migrations) == 0:
			return model.Problemf(model.Refused, "build the package: there are migrations for %s, but the manifest declares none: list them in the extra manifest's field %q", platform, migrations)
		case !slices.Contains(m.Platforms, platform):
			return model.Problemf(model.Refused, "build the package: there are migrations for %s, but no daemon: add it with --bin %s=DIR", platform, platform)
		}
	}
	for _, platform := range m.Platforms {
		if _, there := r.Migrations[platform]; !there && len(m.Migrations) > 0 {
			return model.Problemf(model.Refused, "build the package: the manifest declares migrations, but there are none for %s: add them with --migrations %s=DIR", platform, platform)
		}
	}
	return nil
}

// migrations adds the programs of the migrations that m declares.
func (all *programs) migrations(m Manifest, dirs map[string]string) error {
	for _, platform := range m.Platforms {
		for _, one := range m.Migrations {
			path := filepath.Join(dirs[platform], one.Name)
			_, err := all.add(migrationName(one.Name, platform), path)
			if errors.Is(err, fs.ErrNotExist) {
				return model.Problemf(model.Refused, "build the package: there is no %s, the program of the migration %s for %s: put it there, or remove the migration from the manifest", path, one.Name, platform)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
