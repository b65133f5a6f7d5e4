package apt

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// releaseMarks match, by distribution, the number of the release in the version of an update.
var releaseMarks = map[string]*lazyregexp.Regexp{
	"debian": lazyregexp.New(`.*[+~.](?:deb|bpo|pgdg)(\d\d)(?:[u+]\d|$)`),
	"ubuntu": lazyregexp.New(`.*(?:ubuntu[\d.]*[.~]|pgdg)(\d[02468]\.04)\b`),
}

// platform tells the debs that were built for a host from those for another release or architecture.
type platform struct {
	installed   pkgmgr.Versions
	id, release string // as in os-release
}

// builtFor returns the other distribution, release or architecture that the deb of an installed package is for, or "".
func (h platform) builtFor(one deb.Package) string {
	installed := h.installed[one.Name]
	if installed == "" {
		return ""
	}
	if one.Arch != "all" && h.installed[one.Name+":"+one.Arch] == "" && h.installed[one.Name+":all"] == "" {
		return one.Arch
	}
	if mark := h.mark(one.Version); mark != "" && mark != h.release && mark != h.mark(installed) {
		return "release " + mark
	}
	if h.ofOtherDistribution(one, installed) {
		return "another distribution"
	}
	if one.Name == "base-files" && releaseMarks[h.id] != nil && !sameBase(one.Version, installed) {
		return "another release"
	}
	return ""
}

// changedByUbuntu holds packages that each host has from its distribution, and that Ubuntu never takes unchanged from Debian.
var changedByUbuntu = []string{"base-files", "dpkg", "libc6"}

// ubuntuBuild matches a version that Ubuntu has changed or rebuilt.
var ubuntuBuild = lazyregexp.New(`ubuntu|\dbuild\d`)

func debianBuild(version string) bool {
	return releaseMarks["debian"].MatchString(version) && !ubuntuBuild.MatchString(version)
}

// ofOtherDistribution tells Debian's debs from Ubuntu's. A package that the host already has from the other one may stay with it.
func (h platform) ofOtherDistribution(one deb.Package, installed string) bool {
	switch {
	case slices.Contains(changedByUbuntu, one.Name):
		return ubuntuBuild.MatchString(one.Version) != ubuntuBuild.MatchString(installed)
	case h.id == "ubuntu":
		return debianBuild(one.Version) && !debianBuild(installed)
	case h.id == "debian":
		return strings.Contains(one.Version, "ubuntu") && !strings.Contains(installed, "ubuntu")
	}
	return false
}

// baseRelease matches the part of a version of base-files that lasts for a release: 13ubuntu10 of 13ubuntu10.2, and 13 of 13.8+deb13u8.
var baseRelease = lazyregexp.New(`^([\d.]+ubuntu\d+|\d*)`)

func sameBase(a, b string) bool { return baseRelease.FindString(a) == baseRelease.FindString(b) }

func (h platform) mark(version string) string {
	if pattern := releaseMarks[h.id]; pattern != nil && h.release != "" {
		if m := pattern.FindStringSubmatch(version); m != nil {
			return m[1]
		}
	}
	return ""
}

// check returns an error if an installed package has only debs for other platforms, or if the debs are older than the host.
func (h platform) check(debs []deb.Package) error {
	remedy := fmt.Sprintf("download current debs for the host's release (%s) and architecture, or leave the host out with --exclude",
		strings.TrimSpace(h.id+" "+h.release))
	newest := pkgmgr.Versions{}
	for _, one := range debs {
		if h.builtFor(one) == "" && (newest[one.Name] == "" || deb.Compare(one.Version, newest[one.Name]) > 0) {
			newest[one.Name] = one.Version
		}
	}
	var older []string
	var same, newer int
	for _, one := range debs {
		installed := h.installed[one.Name]
		switch order := deb.Compare(one.Version, installed); {
		case newest[one.Name] == "":
			return fmt.Errorf("the deb of %s %s is for %s: %s", one.Name, one.Version, h.builtFor(one), remedy)
		case installed == "" || one.Version != newest[one.Name]:
		case order < 0:
			older = append(older, fmt.Sprintf("%s %s against %s", one.Name, one.Version, installed))
		case order == 0:
			same++
		default:
			newer++
		}
	}
	if newer == 0 && len(older) > same {
		return fmt.Errorf("the debs are older than the installed packages (%s): %s", slices.Min(older), remedy)
	}
	return nil
}
