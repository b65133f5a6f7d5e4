package staging

import (
	"crypto/sha256"
	"io"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

func migrationName(name, platform string) string {
	return archivefile.MigrationsDir + platform + "/" + name
}

// Migration opens a migration's program for a platform, with the same checks as Binary.
func (p *Package) Migration(name, platform string) (io.ReadCloser, int64, error) {
	return p.program(migrationName(name, platform), "--migrations", platform)
}

// migrations checks that each declared migration has a program for every platform, and that the
// migrations directory holds nothing else.
func (s sums) migrations(m Manifest) error {
	declared := map[string]bool{}
	for _, platform := range m.Platforms {
		for _, one := range m.Migrations {
			name := migrationName(one.Name, platform)
			declared[name] = true
			d, there := s[name]
			if !there {
				return archivefile.Refused("%s declares the migration %s, but there is no %s: build it with --migrations %s=DIR", archivefile.ManifestName, one.Name, name, platform)
			}
			if d == sha256.Sum256(nil) {
				return archivefile.Refused("%s is empty: build the package again", name)
			}
		}
	}
	for _, name := range s.names() {
		if strings.HasPrefix(name, archivefile.MigrationsDir) && !declared[name] {
			return archivefile.Refused("it contains %s, but %s declares no such migration for that platform: declare it there or leave the file out", name, archivefile.ManifestName)
		}
	}
	return nil
}

// migrationsWithImages returns the manifest's migrations with their Images set.
func (s sums) migrationsWithImages(m Manifest) []model.Migration {
	var all []model.Migration
	for _, one := range m.Migrations {
		one.Images = map[string]string{}
		for _, platform := range m.Platforms {
			one.Images[platform] = s[migrationName(one.Name, platform)].String()
		}
		all = append(all, one)
	}
	return all
}
