package recipes

import "github.com/theseusd/theseus/internal/service/manifest"

// NeedsOldestLeader reports whether the instances of a recipe's service may be unable to follow a leader of a newer series.
// The other recipes with a hand-over have no such limit: etcd speaks the version of its oldest member, and all members
// of Patroni have one major version of PostgreSQL.
func NeedsOldestLeader(recipe string) bool { return recipe == "redis" }

// CannotFollow reports whether the versions of two instances show that one is too old to follow the other.
func CannotFollow(recipe, follower, leader string) bool {
	own, other := Series(recipe, follower), Series(recipe, leader)
	return NeedsOldestLeader(recipe) && own != "" && other != "" && manifest.Lower(own, other)
}
