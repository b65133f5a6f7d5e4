package deploy

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
)

// A service's first tree may hold files that only this host has, such as a local_settings.py. This file finds
// them, because an upgrade would remove them.

// PackagedFile lists the host paths that are known to have been part of a Theseus package.
const PackagedFile = "packaged.json"

// RegularFiles returns the host paths of the files in a tree's index, except caches.
func RegularFiles(s records.Service, image string) (paths []string, err error) {
	err = tree.ReadIndex(s.Index(image), func(e tree.Entry) error {
		if path := "/" + e.Path; e.Mode.IsRegular() && !tree.IsCache(path) {
			paths = append(paths, path)
		}
		return nil
	})
	return paths, err
}

// addDropped reports the files that were copied from the host at adoption, that the next tree lacks, and that
// no known package installed.
func addDropped(s records.Service, in *host.Inspection, image string) error {
	v, err := s.View()
	if err != nil || !v.Current.Baseline || v.Current.Image == image {
		return err
	}
	files, err := RegularFiles(s, v.Current.Image)
	if err != nil {
		return err
	}
	known, err := packagedPaths(s, v.Adoption)
	if err != nil {
		return err
	}
	numbers, renumbered := regexp.MustCompile(`[0-9]+(\.[0-9]+)*`), map[string]bool{}
	err = tree.ReadIndex(s.Index(image), func(e tree.Entry) error {
		known["/"+e.Path], renumbered[numbers.ReplaceAllString("/"+e.Path, "0")] = true, true
		return nil
	})
	dropped := map[model.Severity][]string{}
	for _, path := range files {
		switch {
		case known[path]:
		case renumbered[numbers.ReplaceAllString(path, "0")]: // replaced by another version of the file, as app-1.0.jar is by app-1.1.jar
			dropped[model.Advice] = append(dropped[model.Advice], s.Root+path)
		default:
			dropped[model.Soft] = append(dropped[model.Soft], s.Root+path)
		}
	}
	for _, severity := range []model.Severity{model.Soft, model.Advice} {
		if paths := dropped[severity]; len(paths) > 0 {
			// List the shallowest paths first: they are the most likely to have been added locally.
			slices.SortStableFunc(paths, func(a, b string) int { return strings.Count(a, "/") - strings.Count(b, "/") })
			in.Add(service.FindingDrift, severity, fmt.Sprintf("the upgrade removes %s, which no known package installed", natural.List(paths, 5)),
				"add the files that the service needs to the package; or release the service, move them out of the adopted directory and adopt again")
		}
	}
	return err
}

// packagedPaths returns the host paths that the distribution or a Theseus package installed.
func packagedPaths(s records.Service, a records.Adoption) (map[string]bool, error) {
	owners, _, err := s.Owners(a)
	if err != nil {
		return nil, err
	}
	paths, err := disk.ReadOptional[[]string](s.File(PackagedFile))
	known := map[string]bool{}
	for _, path := range append(paths, slices.Concat(slices.Collect(maps.Values(owners))...)...) {
		known[path] = true
	}
	return known, err
}
