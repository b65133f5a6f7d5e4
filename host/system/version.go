package system

import (
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/os/rpm"
)

// VersionOrder returns the order of versions on a host, given the result of Installed there.
func VersionOrder(installed map[string]string) func(a, b string) int {
	for key := range installed {
		if strings.HasSuffix(key, ":noarch") { // dpkg calls it "all"
			return rpm.Compare
		}
	}
	return deb.Compare
}
