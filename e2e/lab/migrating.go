package lab

import (
	"context"
	"os"
	"path/filepath"
	"strings"
)

// Migrating returns a signed package of build with the named migrations. The number at the end of each name
// says how many of its attempts fail.
func (b *Builder) Migrating(ctx context.Context, cli string, build Build, key string, names ...string) (path string, err error) {
	program, err := b.migration(ctx)
	if err != nil {
		return "", err
	}
	bin, err := b.Binaries(ctx, build)
	if err != nil {
		return "", err
	}
	return b.Once("packages/"+build.Version+"-"+strings.Join(names, "-")+".zip", func(path string) error {
		dir, manifest := path+".d", path+".yaml"
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		text := "migrations:\n"
		for _, name := range names {
			if err := CopyFile(program, filepath.Join(dir, name)); err != nil {
				return err
			}
			text += "  - name: " + name + "\n    phase: migrate\n"
			if strings.Contains(name, "undo") {
				text += "    undo: true\n"
			}
		}
		if err := os.WriteFile(manifest, []byte(text), 0o644); err != nil {
			return err
		}
		_, err := Output(ctx, "", nil, cli, "package", "build", "--version", build.Version, "--bin", Platform()+"="+bin,
			"--migrations", Platform()+"="+dir, "--manifest", manifest, "--key", key, "-o", path)
		return err
	})
}

// migration builds the test migration and returns its path.
func (b *Builder) migration(ctx context.Context) (path string, err error) {
	return b.Once("migration", func(path string) error {
		_, err := Output(ctx, b.root, append(os.Environ(), "CGO_ENABLED=0"), "go", "build", "-trimpath", "-ldflags=-s -w", "-o", path, "./e2e/migration")
		return err
	})
}
