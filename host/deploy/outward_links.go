package deploy

import (
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
)

// keepOutwardLinks copies to the scratch tree those links of the current tree that point outside an adopted
// directory, such as data -> /var/lib/app. Without that link, the next version would start without its data.
func (in installation) keepOutwardLinks() error {
	dir := disk.RealPlace(ScratchTree(in.Service))
	for _, path := range slices.Sorted(maps.Keys(in.Links)) {
		file, target := dir+path, in.Links[path]
		if !disk.SameLink(in.TreeDir(in.Current.Image)+path, target) || disk.IsLink(file) {
			continue
		}
		own := NamesState(path)
		if own && disk.IsDir(file) && disk.RealPlace(file) == file {
			os.Remove(file) // only if it is empty
		}
		switch {
		case !disk.Exists(file) && disk.IsDir(filepath.Dir(file)) && disk.RealPlace(file) == file:
			if err := os.Symlink(target, file); err != nil {
				return err
			}
		case own && disk.Exists(file):
			return host.Refused("%s %s has its own %s, which on this host is a link to %s: leave it out of the package", in.Name, in.next.Manifest.Version, path, target)
		}
	}
	return nil
}
