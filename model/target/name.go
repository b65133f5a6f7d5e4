package target

import (
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// Own is the name of Theseus's own package.
const Own = "theseus"

var (
	packageForm = lazyregexp.New(`^[a-z0-9][a-z0-9._-]{0,62}(@[!-~]{1,128})?$`)
	bareVersion = lazyregexp.New(`^v?\d+(\.\d+)+$`) // given by mistake; it would pass for a name
)

// IsPackage reports whether name has the form NAME or NAME@VERSION.
func IsPackage(name string) bool {
	return packageForm.MatchString(name) && !bareVersion.MatchString(name) && !shortID.MatchString(name)
}

// PackageOf returns the name of a package. It is "" for a restart and for a run of hosts, which have only IDs.
func PackageOf(a model.Archive) string {
	switch {
	case a.Restart, a.Hosts != nil:
		return ""
	case a.OfServices():
		return a.Service
	}
	return Own
}

// Long returns NAME@VERSION for a package of services, and "" for any other archive.
func Long(a model.Archive) string {
	if name := PackageOf(a); name != "" && name != Own {
		return name + "@" + a.Version
	}
	return ""
}

// samePackage reports whether name is that of a's package, with any version or none.
func samePackage(name string, a model.Archive) bool {
	pkg, _, _ := strings.Cut(name, "@")
	return pkg != "" && pkg == PackageOf(a)
}

// NamesArchive reports whether name is the digest of a package, its name, or its name and version.
func NamesArchive(name string, a model.Archive) bool {
	if name == "sha256:"+a.Digest {
		return true
	}
	_, version, versioned := strings.Cut(name, "@")
	sameVersion := strings.TrimPrefix(version, "v") == strings.TrimPrefix(a.Version, "v")
	return samePackage(name, a) && (!versioned || sameVersion)
}

// CheckVersion returns a conflict if name is that of a's package with another version.
func CheckVersion(name string, a model.Archive) error {
	if !samePackage(name, a) || NamesArchive(name, a) {
		return nil
	}
	return model.Problemf(model.Conflict, "the request is for %s, but the cluster now has %s@%s: nothing was changed; "+
		"see `theseus system upgrade status %[2]s`", name, PackageOf(a), a.Version)
}
