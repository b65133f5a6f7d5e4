package staging

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// An installer is the deb or rpm of a package's own version. The manifest does not mention it, because
// earlier releases refuse unknown fields, but accept any file that the sums cover.

func installerName(platform, kind string) string {
	return "install/" + platform + "/theseus." + kind
}

// Installer opens the installer of a kind, "deb" or "rpm", with the same checks as Binary.
func (p *Package) Installer(platform, kind string) (io.ReadCloser, int64, error) {
	name := installerName(platform, kind)
	if _, there := p.entries[name]; !there {
		return nil, 0, archivefile.Refused("it has no %s for %s: use the package of a release, or build it with --installers DIR",
			kind, platform)
	}
	return p.program(name, "--bin", platform)
}

// The names of architectures that differ from Go's.
var (
	debArchs = map[string]string{"386": "i386", "arm": "armhf", "ppc64le": "ppc64el"}
	rpmArchs = map[string]string{"386": "i386", "arm": "armv7hl", "amd64": "x86_64", "arm64": "aarch64"}
)

// installers adds the deb and the rpm of each platform from dir, which must have one of them. "" adds none.
func (all *programs) installers(m Manifest, dir string) error {
	if dir == "" {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("build the package: read the installers: %w", err)
	}
	version, _, _ := strings.Cut(m.Version, "+")
	version, _, _ = strings.Cut(version, "-") // each format has its own spelling of the rest
	for _, platform := range m.Platforms {
		_, arch, _ := strings.Cut(platform, "/")
		patterns := []string{
			fmt.Sprintf(`theseus_%s[\-~+]*_%s.deb`, version, cmp.Or(debArchs[arch], arch)),
			fmt.Sprintf(`theseus-%s[\-~+]*.%s.rpm`, version, cmp.Or(rpmArchs[arch], arch)),
		}
		before := len(*all)
		for _, pattern := range patterns {
			if err := all.installer(platform, dir, matching(entries, pattern)); err != nil {
				return err
			}
		}
		if len(*all) == before {
			return model.Problemf(model.Refused, "build the package: %s has no deb or rpm of %s for %s: "+
				"make one with `make deb` or `make rpm`, or leave out --installers", dir, m.Version, platform)
		}
	}
	return nil
}

func matching(entries []os.DirEntry, pattern string) (names []string) {
	for _, e := range entries {
		if matches, _ := filepath.Match(pattern, e.Name()); matches { // a checked manifest has no wildcards
			names = append(names, e.Name())
		}
	}
	return names
}

func (all *programs) installer(platform, dir string, files []string) error {
	if len(files) > 1 {
		return model.Problemf(model.Refused, "build the package: %s has both %s and %s: remove one", dir, files[0], files[1])
	}
	if len(files) == 0 {
		return nil
	}
	kind := strings.TrimPrefix(filepath.Ext(files[0]), ".")
	_, err := all.add(installerName(platform, kind), filepath.Join(dir, files[0]))
	return err
}
