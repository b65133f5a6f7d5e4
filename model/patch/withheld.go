package patch

import (
	"cmp"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// The code in withheld*.go checks the entries of the list of withheld versions, and matches them against updates.
//
// Each member copies the list to its host before it lists or freezes updates. A new entry is also written into each
// open patch.

// The bounds of the list.
const (
	Limit         = 1024 // entries; beyond it, those of the oldest failures are dropped
	OperatorLimit = 256  // entries from `theseus host withhold`
	ReasonLimit   = 200  // bytes
)

// The names and versions of debs and rpms. A version holds no "=", so model.PackageVersion.String is unique.
var (
	validName    = lazyregexp.New(`^[A-Za-z0-9][\w.+-]{0,127}$`)
	validVersion = lazyregexp.New(`^([0-9]{1,9}:)?[0-9][\w.+~^-]{0,127}$`)
)

// CheckWithheld returns a model.Malformed problem unless p can name a package and a version.
func CheckWithheld(p model.PackageVersion) error {
	for _, name := range []string{p.Package, cmp.Or(p.Source, p.Package)} {
		if !validName.MatchString(name) {
			return model.Problemf(model.Malformed,
				"%.70q is not the name of a package: give one name, such as etcd-server, without a wildcard or an architecture", name)
		}
	}
	if p.Version != "" && !validVersion.MatchString(p.Version) {
		return model.Problemf(model.Malformed,
			"%.70q is not a version: write it as `theseus host patch --dry-run -o wide` shows it, or leave it out for all versions", p.Version)
	}
	return nil
}

// WithheldVersions returns the entries without their reasons.
func WithheldVersions(entries []model.Withheld) (list []model.PackageVersion) {
	for _, one := range entries {
		list = append(list, one.PackageVersion)
	}
	return list
}

// VersionCovers reports whether an entry's version stands for that of an update. Epochs do not count: people leave them out,
// and they can differ among the binaries of one source.
func VersionCovers(entry model.PackageVersion, version string) bool {
	plain := func(v string) string { return v[strings.Index(v, ":")+1:] }
	return entry.Version == "" || plain(entry.Version) == plain(version)
}

// WithheldAmong returns the names of the changes that a list withholds. sources gives the source of each installed package.
func WithheldAmong(changes []model.PackageChange, list []model.PackageVersion, sources map[string]string) (names []string) {
	sourceOf := func(name string) string {
		name, _, _ = strings.Cut(name, ":")
		return cmp.Or(sources[name], name)
	}
	matched := map[string]bool{} // by source
	for _, entry := range list {
		for _, one := range changes {
			source := sourceOf(one.Name)
			named := source == entry.Source || source == sourceOf(entry.Package)
			if named && VersionCovers(entry, one.To) {
				matched[source] = true
			}
		}
	}
	for _, one := range changes {
		if matched[sourceOf(one.Name)] {
			names = append(names, one.Name)
		}
	}
	return names
}

// Withholds reports whether an entry withholds one of the changes.
func Withholds(entry model.PackageVersion, changes []model.PackageChange, sources map[string]string) bool {
	return len(WithheldAmong(changes, []model.PackageVersion{entry}, sources)) > 0
}

// WithheldFor returns the entries that withhold some changes: one for each source.
func WithheldFor(changes []model.PackageChange, sources map[string]string) (list []model.PackageVersion) {
	seen := map[string]bool{}
	for _, one := range changes {
		name, _, _ := strings.Cut(one.Name, ":")
		entry := model.PackageVersion{Package: name, Version: one.To, Source: cmp.Or(sources[one.Name], sources[name], name)}
		if !validVersion.MatchString(one.To) { // some rpms have such versions
			entry.Version = ""
		}
		removal := strings.HasPrefix(one.To, "(")
		if !removal && !seen[entry.Source] && CheckWithheld(entry) == nil {
			seen[entry.Source] = true
			list = append(list, entry)
		}
	}
	return list
}

// ShortReason shortens a text to ReasonLimit.
func ShortReason(text string) string {
	return natural.Fit(strings.Join(strings.Fields(text), " "), ReasonLimit)
}
