package apt

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/host/pkgmgr"
)

// FindDeb returns the file in dir that holds one build of a package, or "".
//
// apt has its own rules for the name of a download. It may end in a variant of the architecture, as in _amd64v3.deb, or in
// another extension, such as .ddeb. apt tells that name only while a source offers the version, which the old debs in its
// cache have outlived. So a file with an unusual name is identified by its control fields.
func FindDeb(ctx context.Context, dir, name, version, arch string) string {
	usual := filepath.Join(dir, filepath.Base(name+"_"+strings.ReplaceAll(version, ":", "%3a")+"_"+arch+".deb"))
	if info, err := os.Stat(usual); err == nil && !info.IsDir() {
		return usual
	}
	entries, _ := os.ReadDir(dir) // a missing directory has no debs
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), name+"_") {
			continue
		}
		file := filepath.Join(dir, e.Name())
		control, _ := pkgmgr.Run(ctx, "dpkg-deb", "--field", file) // a damaged file has no fields
		if _, found := findBinary(parseBinaries(control), name+":"+arch, version); found {
			return file
		}
	}
	return ""
}
