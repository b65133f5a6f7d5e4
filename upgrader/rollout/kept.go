package rollout

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// What members keep to be rolled back to. Each looks for it all the time, and reports that it
// is gone as an issue: members of every build can read those.

// unkept is what such an issue begins with.
const unkept = "cannot be rolled back: "

// RevertsTo is the image that a rollback asked for now reverts a member to; "" is that it has
// nothing to revert, or is at it.
func RevertsTo(u *model.Upgrade, m model.Member) string {
	if u == nil || u.OfServices() || u.Runs == 0 || u.Completed || u.Turn != nil && u.Turn.Member == m.ID {
		return ""
	}
	if p := u.Member(m.ID); p != nil && Included(*p) && p.Image != m.Image {
		return p.Image
	}
	return ""
}

// Lost reports whether a member that is to be reverted has lost its previous binary.
func Lost(u *model.Upgrade, m model.Member) bool { return KeepsNone(m) && RevertsTo(u, m) != "" }

// cannotFollow are the members that a rollback could not revert, by name: it would leave a cluster
// of two versions.
func cannotFollow(v Situation) (names []string) {
	for _, p := range v.U.Members {
		if Lost(v.U, v.Members[p.ID]) {
			names = append(names, v.name(p.ID))
		}
	}
	return names
}

// backByItself: the operator asked that a failure is rolled back, and every member can be.
func backByItself(v Situation) bool {
	return v.U.Options.OnFailure == model.OnFailureRollback && v.U.NoReturn == nil && len(cannotFollow(v)) == 0
}

// Unkept is the issue of a member that has lost what a rollback reverts it to.
func Unkept(why error) string {
	return unkept + why.Error() + ": restore that file, which other members of its platform have too"
}

// IsUnkept reports whether an issue of a member is that.
func IsUnkept(issue string) bool { return strings.HasPrefix(issue, unkept) }

// KeepsNone reports whether a member has said so.
func KeepsNone(m model.Member) bool { return slices.ContainsFunc(m.Issues, IsUnkept) }
