package released

import (
	"slices"
	"strings"
)

// Exports reports whether a package of the release is public, so that the JSON fields of its types are recorded. The
// package path is relative to the module.
func (r Release) Exports(pkg string) bool {
	if r.GoPackages != nil {
		return slices.Contains(r.GoPackages, pkg)
	}
	parts := strings.Split(pkg, "/")
	return parts[0] != "cmd" && parts[0] != "e2e" && !slices.Contains(parts, "internal")
}
