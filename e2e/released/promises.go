package released

import (
	"slices"
	"strings"
)

// Promises reports whether the exported names of a package, given relative to the module,
// are promised to the users of the release.
func (r Release) Promises(pkg string) bool {
	if r.GoPackages != nil {
		return slices.Contains(r.GoPackages, pkg)
	}
	parts := strings.Split(pkg, "/")
	return parts[0] != "cmd" && parts[0] != "e2e" && !slices.Contains(parts, "internal")
}
