package host

import (
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/internal/service/host/hazard"
)

// keepOutwardLinks copies to the scratch tree those links of the current tree that point outside an adopted
// directory, such as data -> /var/lib/app. Without that link, the next version would start without its data.
func (in installation) keepOutwardLinks() error {
	dir := realPlace(in.scratchTree())
	for _, path := range slices.Sorted(maps.Keys(in.Links)) {
		file, target := dir+path, in.Links[path]
		if !sameLink(in.treeDir(in.current.Image)+path, target) || isLink(file) {
			continue
		}
		own := hazard.NamesState(path)
		if own && isDir(file) && realPlace(file) == file {
			os.Remove(file) // only if it is empty
		}
		switch {
		case !exists(file) && isDir(filepath.Dir(file)) && realPlace(file) == file:
			if err := os.Symlink(target, file); err != nil {
				return err
			}
		case own && exists(file):
			return refused("%s %s has its own %s, which on this host is a link to %s: leave it out of the package", in.name, in.next.Manifest.Version, path, target)
		}
	}
	return nil
}
