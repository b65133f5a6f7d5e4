package deb

import (
	"fmt"
	"slices"
	"strings"

	"pault.ag/go/debian/dependency"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// obsolete matches the operators < and >, which dpkg still reads as <= and >=.
var obsolete = lazyregexp.New(`(\(\s*[<>])([^<>=])`)

func parseRelations(field string) ([]dependency.Relation, error) {
	all, err := dependency.Parse(obsolete.ReplaceAllString(field, "$1=$2"))
	if err != nil {
		return nil, err
	}
	return all.Relations, nil
}

// relations parses a field that Check or dpkg has accepted.
func relations(field string) []dependency.Relation {
	all, _ := parseRelations(field)
	return all
}

// is reports whether p is the package that want names, or provides it. A virtual package without a version
// never satisfies a versioned relation (Debian Policy 7.5).
func (p Package) is(want dependency.Possibility) bool {
	if p.Name == want.Name && (want.Version == nil || want.Version.SatisfiedBy(parsed(p.Version))) {
		return true
	}
	if !strings.Contains(p.Provides, want.Name) {
		return false
	}
	for _, r := range relations(p.Provides) {
		for _, virtual := range r.Possibilities {
			if virtual.Name == want.Name && (want.Version == nil || virtual.Version != nil && want.Version.SatisfiedBy(parsed(virtual.Version.Number))) {
				return true
			}
		}
	}
	return false
}

// set is the packages of one host.
type set []Package

// sameArch compares two architectures. "all" stands for the host's architecture, as dpkg reports it.
func (s set) sameArch(a, b string) bool {
	if b == "all" {
		a, b = b, a
	}
	if a != "all" || b == "all" {
		return a == b
	}
	native := slices.IndexFunc(s, func(p Package) bool { return p.Name == "dpkg" })
	return native < 0 || s[native].Arch == b
}

// meets reports whether the set meets one alternative of a dependency of p.
func (s set) meets(p Package, r dependency.Relation) bool {
	return slices.ContainsFunc(r.Possibilities, func(want dependency.Possibility) bool {
		return slices.ContainsFunc(s, func(have Package) bool {
			switch {
			case !have.is(want):
				return false
			case want.Arch == nil:
				return have.MultiArch == "foreign" || s.sameArch(p.Arch, have.Arch)
			case want.Arch.CPU == "any":
				return have.MultiArch == "allowed"
			}
			return s.sameArch(want.Arch.String(), have.Arch)
		})
	})
}

// breaks reports whether p declares that it breaks another package.
func (s set) breaks(p, other Package) bool {
	return p.Name != other.Name && p.Breaks != "" && slices.ContainsFunc(relations(p.Breaks), func(r dependency.Relation) bool {
		return slices.ContainsFunc(r.Possibilities, func(want dependency.Possibility) bool {
			return other.is(want) && (want.Arch == nil || want.Arch.CPU == "any" || s.sameArch(want.Arch.String(), other.Arch))
		})
	})
}

// Replace returns the host's packages, with each package in others replacing the one of the same name.
func Replace(host, others []Package) []Package {
	return append(lists.Without(host, func(p Package) bool {
		return slices.ContainsFunc(others, func(o Package) bool {
			return o.Name == p.Name && (o.Arch == p.Arch || o.MultiArch != "same")
		})
	}), others...)
}

// Objections returns the unmet dependencies and conflicts of packages on a host, each with a remedy. The
// packages in along are upgraded at the same time.
func Objections(packages, along, host []Package) (found []string) {
	carried := slices.Concat(packages, along)
	after := set(Replace(host, carried))
	for _, p := range packages {
		s := set(Replace(set(host).withSiblingsOf(p), carried))
		for _, r := range relations(p.Depends) {
			if len(r.Possibilities) > 0 && !s.meets(p, r) {
				found = append(found, fmt.Sprintf("%s depends on %s, and %s: add its files to the manifest, or install it with apt unless it must match a held package", p, r, after.describe(r)))
			}
		}
		for _, other := range s {
			if s.breaks(p, other) {
				found = append(found, fmt.Sprintf("%s breaks %s: upgrade or remove %s first", p, other, other.Name))
			} else if s.breaks(other, p) {
				found = append(found, fmt.Sprintf("%s breaks %s: use a later version of %s, or remove %s first", other, p, p.Name, other.Name))
			}
		}
	}
	return found
}

// withSiblingsOf returns a copy of s in which p's siblings have p's version. Siblings, such as nginx-common,
// have the same source and upstream version and hold no compiled code. Debian ties them to the exact revision
// in both directions, so apt cannot upgrade them while the adopted package is on hold.
func (s set) withSiblingsOf(p Package) set {
	s = slices.Clone(s)
	for i, other := range s {
		if other.Arch == "all" && other.source() == p.source() && parsed(other.Version).Version == parsed(p.Version).Version {
			s[i].Version = p.Version
		}
	}
	return s
}

// describe names the installed versions of a dependency's packages.
func (s set) describe(r dependency.Relation) string {
	var have []string
	for _, p := range s {
		if slices.ContainsFunc(r.Possibilities, func(want dependency.Possibility) bool { return want.Name == p.Name }) {
			have = append(have, fmt.Sprintf("%s (%s)", p, p.Arch))
		}
	}
	if len(have) == 0 {
		return "the host lacks it"
	}
	return "the host has " + strings.Join(have, " and ")
}
