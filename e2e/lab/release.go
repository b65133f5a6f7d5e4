package lab

import (
	"context"
	"path/filepath"
	"strings"
)

// Release runs `make release` without SBOMs for the version and commit of build. It returns the directory of this machine's
// binaries, which holds the published files in release.
func (b *Builder) Release(ctx context.Context, build Build, key string, arches ...string) (bin string, err error) {
	source, err := b.source(ctx, build.Commit)
	if err != nil {
		return "", err
	}
	name := strings.Join(append([]string{"releases/" + build.Version, build.Commit, filepath.Base(key)}, arches...), "_")
	return b.Once(name, func(path string) error {
		_, err := Output(ctx, source, nil, "make", "--no-print-directory", "release", "SBOM=",
			"VERSION="+build.Version, "BIN="+path, "KEY="+key, "ARCHES="+strings.Join(arches, " "))
		return err
	})
}

// PlatformPackage returns the file name of a release's package for this machine's platform.
func PlatformPackage(version string) string {
	return "theseus-" + version + "-" + strings.ReplaceAll(Platform(), "/", "-") + ".zip"
}
