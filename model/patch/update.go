package patch

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// The code in update*.go defines an update, which is a source package in one version, and the platform of a host.

// Update is a source package in one version, with those of its binaries that a host would change.
type Update struct {
	Source   string                `json:"source"`
	Binaries []model.PackageChange `json:"binaries"` // never empty
}

// Version returns the version of the binary that has the source's name, or else that of the first.
func (u Update) Version() string {
	for _, one := range u.Binaries {
		if one.Name == u.Source {
			return one.To
		}
	}
	return u.Binaries[0].To
}

// Replaced returns the installed version that corresponds to Version, or "" if all binaries are new.
func (u Update) Replaced() (old string) {
	for _, one := range u.Binaries {
		if one.From != "" && one.To == u.Version() {
			return one.From
		}
		old = cmp.Or(old, one.From)
	}
	return old
}

// SourceOf returns the source of a binary, whose name may have an architecture. sources may lack a binary that has its source's name.
func SourceOf(name string, sources map[string]string) string {
	return CanonicalName(cmp.Or(sources[name], sources[bare(name)], bare(name)))
}

// GroupUpdates returns the updates among the changes of one patch, sorted by source. It leaves removals out.
func GroupUpdates(changes []model.PackageChange, sources map[string]string) (all []Update) {
	places := map[string]int{}
	for _, one := range changes {
		if strings.HasPrefix(one.To, "(") { // such as model.PackageRemoved
			continue
		}
		source := SourceOf(one.Name, sources)
		i, known := places[source]
		if !known {
			i = len(all)
			places[source] = i
			all = append(all, Update{Source: source})
		}
		all[i].Binaries = append(all[i].Binaries, one)
	}
	slices.SortFunc(all, func(a, b Update) int { return cmp.Compare(a.Source, b.Source) })
	return all
}
