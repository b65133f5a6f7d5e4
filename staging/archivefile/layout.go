package archivefile

import (
	"strings"
)

// PlatformOf is the platform that name is a program for.
func PlatformOf(name string) (platform string, is bool) {
	parts := strings.Split(name, "/")
	if len(parts) != 4 || parts[0] != "bin" || parts[3] != "theseusd" && parts[3] != "theseus" {
		return "", false
	}
	return parts[1] + "/" + parts[2], true
}

// executableFor is the platform that name is an executable for: a program, or that
// of a migration.
func executableFor(name string) (platform string, is bool) {
	if parts := strings.Split(name, "/"); len(parts) == 4 && parts[0]+"/" == MigrationsDir {
		return parts[1] + "/" + parts[2], true
	}
	return PlatformOf(name)
}

// The files that say what a package is.
const (
	ManifestName  = "manifest.yaml"
	SumsName      = "sha256sums"
	SignatureName = "sha256sums.minisig"
	NotesName     = "notes.txt" // for operators; a package may have none
)

// How many bytes of them are read into memory, at most.
const (
	ManifestLimit  = 1 << 20
	SumsLimit      = 4 << 20
	SignatureLimit = 16 << 10
	NotesLimit     = 16 << 10
)

// limitOf is the size up to which a file is read into memory, 0 if it never is.
func limitOf(name string) int64 {
	switch name {
	case ManifestName:
		return ManifestLimit
	case SumsName:
		return SumsLimit
	case SignatureName:
		return SignatureLimit
	case NotesName:
		return NotesLimit
	}
	return 0
}

// Fits holds a file that is read into memory to its limit.
func Fits(name string, size int64) error {
	if limit := limitOf(name); size > limit {
		return TooLarge("%s is %d bytes long, more than %d, the limit", name, size, limit)
	}
	return nil
}

// MigrationsDir is where the executables of migrations lie in a package.
const MigrationsDir = "migrations/"

const servicesDir = "services/"

// TreeName returns the name of a service's inner tar in a package.
func TreeName(service string) string { return servicesDir + service + ".tar" }
