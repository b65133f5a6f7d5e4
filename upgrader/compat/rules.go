package compat

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/policy"
)

// Rules returns the package's own version rules.
func Rules(a model.Archive) policy.Options {
	if a.Rules == nil {
		return policy.Options{}
	}
	return policy.Options{Lowest: a.Rules.Lowest, Skips: a.Rules.Skips}
}

// Migrations returns the package's migrations that run in an upgrade from this version. Within a release line
// the data format does not change, so only tasks run.
func Migrations(a model.Archive, from string) []model.Migration {
	switch policy.Decide(from, a.Version, policy.Options{}).Rule {
	case policy.Unreadable, policy.Downgrade, policy.Equal, policy.Patch:
		return slices.DeleteFunc(slices.Clone(a.Migrations), func(m model.Migration) bool { return m.Phase != model.Task })
	}
	return a.Migrations
}
