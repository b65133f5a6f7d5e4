package archivefile

import (
	"regexp"
	"strings"
)

// PlatformOf returns the platform of a theseusd or theseus binary, from its name in the package.
func PlatformOf(name string) (platform string, is bool) {
	parts := strings.Split(name, "/")
	if len(parts) != 4 || parts[0] != "bin" || parts[3] != "theseusd" && parts[3] != "theseus" {
		return "", false
	}
	return parts[1] + "/" + parts[2], true
}

// executableFor is like PlatformOf, but also accepts migrations.
func executableFor(name string) (platform string, is bool) {
	if parts := strings.Split(name, "/"); len(parts) == 4 && parts[0]+"/" == MigrationsDir {
		return parts[1] + "/" + parts[2], true
	}
	return PlatformOf(name)
}

// The metadata files of a package.
const (
	ManifestName  = "manifest.yaml"
	SumsName      = "sha256sums"
	SignatureName = "sha256sums.minisig"
	NotesName     = "notes.txt" // optional, for operators
)

// Size limits of the metadata files, in bytes.
const (
	ManifestLimit  = 1 << 20
	SumsLimit      = 4 << 20
	SignatureLimit = 16 << 10
	NotesLimit     = 16 << 10
)

// limitOf returns the size limit of a metadata file, or 0 for any other file.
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

// Fits checks a metadata file against its size limit.
func Fits(name string, size int64) error {
	if limit := limitOf(name); size > limit {
		return TooLarge("%s is %d bytes long, more than the limit of %d", name, size, limit)
	}
	return nil
}

// MigrationsDir is the directory of a package's migrations.
const MigrationsDir = "migrations/"

const servicesDir = "services/"

// TreeName returns the name of a service's inner tar in a package.
func TreeName(service string) string { return servicesDir + service + ".tar" }

// DebsManifest is the whole manifest of a package of debs.
const DebsManifest = "name: host-patch\ncontents: debs\n"

// DebsDir is the directory of the files in a package of debs.
const DebsDir = "debs/"

var debName = regexp.MustCompile(`^` + DebsDir + `([a-z0-9][A-Za-z0-9+.~_-]*\.deb)$`)

// DebFile returns the base name of a deb in a package of debs.
func DebFile(name string) (file string, is bool) {
	if m := debName.FindStringSubmatch(name); m != nil {
		return m[1], true
	}
	return "", false
}
