package archivefile

import (
	"fmt"
	"path"
	"strings"

	"github.com/theseusd/theseus/internal/buildstamp"
)

// What a package is called means nothing to a cluster: the programs run. So each
// of them must state the version that the manifest states, and be for the platform
// that it lies under.

// Statement is what a program states of itself to who does not run it.
type Statement struct {
	Stamps   []buildstamp.Stamp
	platform string // "" if it states none
}

// Foreign reports why the program name may not be in a package, if it is for another
// platform than it lies under, or "".
func Foreign(name string, says Statement) string {
	platform, _ := executableFor(name)
	if says.platform == "" || says.platform == platform {
		return ""
	}
	goos, arch, _ := strings.Cut(platform, "/")
	return fmt.Sprintf("it is built for %s, and the package has it for %s: build it with GOOS=%s GOARCH=%s, or package it for the platform that it is built for",
		says.platform, platform, goos, arch)
}

// Mislabelled says why the program name, in which these stamps were found, may
// not be in a package of version, or "".
func Mislabelled(name, version string, found []buildstamp.Stamp) string {
	program := path.Base(name)
	switch {
	case len(found) == 0:
		return fmt.Sprintf("it does not state its version, so members cannot check what they would install: programs of release 87bf390 and "+
			"of a plain `go build` have no version stamp; use a later release, built with `make build VERSION=%s`", version)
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

// Finder takes the bytes of a file and finds what it states if it is executable.
type Finder struct{ *buildstamp.Finder }

// FinderFor takes the bytes of the file called name.
func FinderFor(name string) Finder {
	if _, is := executableFor(name); !is {
		return Finder{}
	}
	return Finder{&buildstamp.Finder{}}
}

func (s Finder) Write(p []byte) (int, error) {
	if s.Finder == nil {
		return len(p), nil
	}
	return s.Finder.Write(p)
}

// Statement is of all that was written.
func (s Finder) Statement() Statement {
	if s.Finder == nil {
		return Statement{}
	}
	return Statement{s.Finder.Stamps(), s.Finder.Platform()}
}
