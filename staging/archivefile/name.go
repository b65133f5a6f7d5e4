package archivefile

import (
	"path"
	"slices"
	"strings"
)

// NameLimit is the maximum length of a file name, in bytes.
const NameLimit = 240

// Misnamed returns the problem with a file name in a package, or "". Only printable ASCII is
// allowed: systems disagree on which other names are equal, and sha256sum escapes them.
func Misnamed(name string) string {
	switch {
	case name == "":
		return "it has no name"
	case len(name) > NameLimit:
		return "its name is too long"
	case strings.HasPrefix(name, "/"):
		return "its path is absolute"
	case strings.Contains(name, `\`):
		return "its path has a backslash"
	case strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r > '~' }):
		return "its name has characters other than printable ASCII"
	case len(name) > 1 && name[1] == ':':
		return "its path names a drive"
	case slices.Contains(strings.Split(name, "/"), ".."):
		return "its path leads out of the package with .."
	case path.Clean(name) != name || name == ".":
		return "its path is not in its shortest form"
	}
	return ""
}

// collision returns two names that cannot coexist on every system: duplicates, names that differ
// only in case, or a file and a directory of the same name. Directory names end in a slash.
func collision(names []string) (first, second string) {
	seen := map[string]string{} // by folded name, without the slash
	for _, name := range names {
		folded := strings.ToLower(strings.TrimSuffix(name, "/"))
		if other, twice := seen[folded]; twice {
			return other, name
		}
		seen[folded] = name
	}
	for _, name := range names {
		folded := strings.ToLower(strings.TrimSuffix(name, "/"))
		for dir := path.Dir(folded); dir != "."; dir = path.Dir(dir) {
			if other, there := seen[dir]; there && !strings.HasSuffix(other, "/") {
				return other, name
			}
		}
	}
	return "", ""
}
