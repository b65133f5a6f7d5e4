package system

import "strings"

// VersionOrder returns the order of versions on a host, given the result of Installed there.
func VersionOrder(installed map[string]string) func(a, b string) int {
	for key := range installed {
		if strings.HasSuffix(key, ":noarch") { // dpkg calls it "all"
			return dnf{}.compare
		}
	}
	return apt{}.compare
}
