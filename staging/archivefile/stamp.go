package archivefile

import (
	"fmt"
	"path"
	"strings"

	"github.com/theseusd/theseus/model/release"
)

// Each binary must state the manifest's version, and be built for the platform in its path.

// Statement is a binary's version stamps and platform, read without running it.
type Statement struct {
	Stamps   []release.Stamp
	platform string // "" if unknown
}

// Foreign returns a problem if the named binary is built for a different platform than its path
// says, or "".
func Foreign(name string, stated Statement) string {
	platform, _ := executableFor(name)
	if stated.platform == "" || stated.platform == platform {
		return ""
	}
	goos, arch, _ := strings.Cut(platform, "/")
	return fmt.Sprintf("it is built for %s, but the package lists it for %s: build it with GOOS=%s GOARCH=%s, or package it for the platform that it is built for",
		stated.platform, platform, goos, arch)
}

// Mislabelled returns a problem if the stamps found in the named binary do not match the package's
// version, or "".
func Mislabelled(name, version string, found []release.Stamp) string {
	program := path.Base(name)
	switch {
	case len(found) == 0:
		return fmt.Sprintf("it does not state its version, so members cannot check what they would install: programs of protocol level 3 and "+
			"of a plain `go build` have no version stamp; use a later release, from `go install` with a version or built with `make build VERSION=%s`", version)
	case found[0].Program != program:
		return fmt.Sprintf("it is %s %s, not %s: put the right program there", found[0].Program, found[0].Version, program)
	case len(found) > 1:
		return fmt.Sprintf("it states a version more than once (%s, then %s): build it with `make build VERSION=%s`", found[0].Version, found[1].Version, version)
	case found[0].Version != version:
		return fmt.Sprintf("it is version %s, and the package states %s: build the package with --version %s, or the programs with `make build VERSION=%s`",
			found[0].Version, version, found[0].Version, version)
	}
	return ""
}

// Finder is a writer that extracts a binary's Statement. It ignores other files.
type Finder struct{ *release.StampFinder }

// FinderFor returns a Finder for the named file.
func FinderFor(name string) Finder {
	if _, is := executableFor(name); !is {
		return Finder{}
	}
	return Finder{&release.StampFinder{}}
}

func (s Finder) Write(p []byte) (int, error) {
	if s.StampFinder == nil {
		return len(p), nil
	}
	return s.StampFinder.Write(p)
}

// Statement returns the result for the bytes written so far.
func (s Finder) Statement() Statement {
	if s.StampFinder == nil {
		return Statement{}
	}
	return Statement{s.StampFinder.Stamps(), s.StampFinder.Platform()}
}
