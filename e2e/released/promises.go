package released

import (
	"slices"
	"strings"
)

// Promises reports whether the release promises to keep a package's exported names compatible. The package
// path is relative to the module.
func (r Release) Promises(pkg string) bool {
	if r.GoPackages != nil {
		return slices.Contains(r.GoPackages, pkg)
	}
	parts := strings.Split(pkg, "/")
	return parts[0] != "cmd" && parts[0] != "e2e" && !slices.Contains(parts, "internal")
}
