package patch

import (
	"cmp"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/os/rpm"
)

// Platform is a distribution's ID, its release and an architecture. The release is a codename on a host with debs, as in
// "debian bookworm amd64", and a major version on a host with rpms, as in "almalinux 9 amd64".
type Platform string

// DebPlatform returns the platform of a host with debs, from the fields of its os-release.
func DebPlatform(id, codename, version, architecture string) Platform {
	return platform(id, cmp.Or(codename, "v"+version), architecture)
}

// RPMPlatform returns the platform of a host with rpms, from the fields of its os-release.
func RPMPlatform(id, version, architecture string) Platform {
	major := strings.TrimSuffix(version, strings.TrimLeft(version, digits))
	return platform(id, cmp.Or(major, "0"), architecture)
}

const digits = "0123456789"

func platform(id, release, architecture string) Platform {
	return Platform(cmp.Or(id, "linux") + " " + release + " " + architecture)
}

// HasRPMs reports whether the platform's packages are rpms.
func (p Platform) HasRPMs() bool {
	parts := strings.Fields(string(p))
	return len(parts) == 3 && strings.Trim(parts[1], digits) == ""
}

// Compare orders two versions of a package.
func (p Platform) Compare(a, b string) int {
	if p.HasRPMs() {
		return rpm.Compare(a, b)
	}
	return deb.Compare(a, b)
}
