package stage

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// VersionRules returns the package's own version rules.
func VersionRules(a model.Archive) release.Options {
	if a.Rules == nil {
		return release.Options{}
	}
	return release.Options{Lowest: a.Rules.Lowest, Skips: a.Rules.Skips}
}

// Migrations returns the package's migrations that run in every upgrade from this version. Within a release line
// those are only the tasks.
func Migrations(a model.Archive, from string) []model.Migration {
	switch release.Decide(from, a.Version, release.Options{}).Rule {
	case release.Unreadable, release.Downgrade, release.Equal, release.Patch:
		return lists.Without(a.Migrations, func(m model.Migration) bool { return m.Phase != model.Task })
	}
	return a.Migrations
}

// MigrationsFor returns the package's migrations that run in this cluster: those of Migrations, and any that the data lacks.
// Of a package that is older than the cluster, only the latter run.
func MigrationsFor(p ledger.Picture, a model.Archive) []model.Migration {
	var always model.Archive
	if !release.Older(a.Version, p.Cluster.Version) {
		always.Migrations = Migrations(a, p.Cluster.Version)
	}
	var all []model.Migration
	for _, m := range a.Migrations {
		if always.Migration(m.Name) != nil || lacks(p, a, m) {
			all = append(all, m)
		}
	}
	return all
}

// bringsLacking reports whether the package has a migration that the data lacks.
func bringsLacking(p ledger.Picture, a model.Archive) bool {
	return slices.ContainsFunc(a.Migrations, func(m model.Migration) bool { return lacks(p, a, m) })
}

// lacks reports whether the data has not had one of a package's migrations. If the package also requires that migration,
// it only repeats the earlier release's.
func lacks(p ledger.Picture, a model.Archive, m model.Migration) bool {
	version := a.Version
	if a.Rules != nil {
		version = cmp.Or(a.Rules.Migrations[m.Name], version)
	}
	return !release.HasMigrated(p.Migrations, m.Name, version)
}
