//go:build thorough

package e2e

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// The packages of `make release` know the migrations of the releases before them.
func TestRelease_MigrationCannotBeSkipped(t *testing.T) {
	t.Parallel()
	table := filepath.Join(t.TempDir(), "migrations.txt")
	// The program of the row is e2e/migration.
	check(t, os.WriteFile(table, []byte("1.0.1 migration migrate\n"), 0o600))
	publish := func(version string) string {
		bin := t.TempDir()
		for _, name := range []string{"theseus", "theseusd"} {
			check(t, os.Symlink(filepath.Join(binaries(t, lab.Build{Version: version}), name), filepath.Join(bin, name)))
		}
		must[string](t)(lab.Output(t.Context(), builder.Root(), nil, "make", "publish", "SBOM=",
			"ARCHES="+runtime.GOARCH, "VERSION="+version, "BIN="+bin, "KEY="+key(t, "release"),
			"MIGRATIONS="+table, "MIGRATION_PROGRAMS=./e2e"))
		return filepath.Join(bin, "release")
	}
	patch, next := publish("1.0.1"), publish("1.1.0")

	m := newMigrator(t, single)
	m.exits(0, []string{"package", "inspect", "-o", "json", filepath.Join(patch, "theseus-1.0.1.zip")}, `"migrate"`)
	for _, file := range []string{"theseus-1.1.0.zip", lab.PlatformPackage("1.1.0")} {
		m.exits(6, atOnce(filepath.Join(next, file)), "the migration migration of 1.0.1 has not run", "1.1.0 needs it")
		m.exits(0, upgradeArgs("unstage"))
	}
}
