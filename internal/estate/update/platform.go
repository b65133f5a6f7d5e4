package update

import "github.com/theseusd/theseus/internal/os/deb"

// Platform is a distribution's ID, its codename or major version, and an architecture, as in "debian bookworm amd64".
type Platform string

// Compare orders two versions of a package.
func (Platform) Compare(a, b string) int { return deb.Compare(a, b) }
