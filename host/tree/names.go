package tree

import (
	"os"
	"strings"
	"unicode/utf8"
)

// A file's name may have any bytes, as in an archive from the days of Latin-1. An index is JSON, which holds only
// UTF-8. This file finds such files again, also for the indexes that are on the hosts already.

// indexed returns a name as an index spells it: each byte that is not UTF-8 becomes the replacement character.
func indexed(name string) string { return string([]rune(name)) }

// RealLinks returns the links of an adoption's record, which is JSON too, with the names that they have in the tree
// in dir.
func RealLinks(dir string, recorded map[string]string) map[string]string {
	names, links := realNames{dir: dir}, map[string]string{}
	for path, target := range recorded {
		path = "/" + names.next(strings.TrimPrefix(path, "/"))
		if real, err := os.Readlink(dir + path); err == nil && indexed(real) == target {
			target = real
		}
		links[path] = target
	}
	return links
}

// realNames maps the paths of an index back to those of the tree in dir.
type realNames struct {
	dir     string
	byIndex map[string][]string // read at the first need
}

// next returns the real path of the index's next entry. Paths with the same spelling are told apart by their order,
// which is that of walk in both. The path of a missing file is returned as it is.
func (r *realNames) next(path string) string {
	if !strings.ContainsRune(path, utf8.RuneError) {
		return path
	}
	if r.byIndex == nil {
		r.read()
	}
	candidates := r.byIndex[path]
	if len(candidates) == 0 {
		return path
	}
	r.byIndex[path] = candidates[1:]
	return candidates[0]
}

func (r *realNames) read() {
	r.byIndex = map[string][]string{}
	_ = walk(r.dir, func(path string) error { // Changes walks the tree again, and reports an error then
		if spelled := indexed(path); strings.ContainsRune(spelled, utf8.RuneError) {
			r.byIndex[spelled] = append(r.byIndex[spelled], path)
		}
		return nil
	})
}
