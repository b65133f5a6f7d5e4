package recipe

import (
	"strings"

	"github.com/theseusd/theseus/model/manifest"
)

// NeedsOldestLeader reports whether the instances of a recipe's service may be unable to follow a leader of a newer series.
// The other recipes with a hand-over have no such limit: etcd speaks the version of its oldest member, and all members
// of Patroni have one major version of PostgreSQL.
func NeedsOldestLeader(recipe string) bool { return recipe == "redis" }

// ExitStrands is the exit code of a recipe's safe-to-stop if its only objection is that some instance could not follow any successor.
const ExitStrands = 3

// MayStrandKey is set in the environment of a hand-over that may then choose one all the same.
const MayStrandKey = "THESEUS_MAY_STRAND"

// CannotFollow reports whether the versions of two instances show that one is too old to follow the other.
func CannotFollow(recipe, follower, leader string) bool {
	own, other := Series(recipe, follower), Series(recipe, leader)
	return NeedsOldestLeader(recipe) && own != "" && other != "" && manifest.Lower(own, other)
}

// OnlyCalls reports whether a manifest's command is just a call of a recipe, so that its exit code is that recipe's.
func OnlyCalls(m manifest.Service, c manifest.Command) bool {
	arguments, calls := strings.CutPrefix(m.Commands[c], Call)
	return calls && len(strings.Fields(arguments)) == 2
}
