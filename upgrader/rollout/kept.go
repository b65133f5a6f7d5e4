package rollout

import (
	"cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/legacy"
)

// Each member keeps its previous binary for a rollback, and checks regularly that the file is still there. It
// reports a loss in Member.LostBinary, and as an issue.

// RevertsTo returns the image that a rollback would restore on m. It returns "" if there is nothing
// to revert, or if m has the turn.
func RevertsTo(u *model.Upgrade, m model.Member) string {
	if u == nil || !kind.Of(u).MovesCluster || u.Runs == 0 || u.Completed || u.TurnOf(m.ID) != nil {
		return ""
	}
	if p := u.Member(m.ID); p != nil && Included(*p) && p.Image != m.Image {
		return p.Image
	}
	return ""
}

// Lost reports whether a rollback would need m's previous binary, and m has lost it.
func Lost(u *model.Upgrade, m model.Member) bool { return KeepsNone(m) && RevertsTo(u, m) != "" }

// unrevertable returns the names of the members that a rollback could not revert, which would leave
// the cluster on two versions.
func unrevertable(v Situation) (names []string) {
	for _, p := range v.U.Members {
		if Lost(v.U, v.Members[p.ID]) {
			names = append(names, v.name(p.ID))
		}
	}
	return names
}

// autoRollback reports whether a failure is to be rolled back automatically, and every member can
// be reverted.
func autoRollback(v Situation) bool {
	if v.U.Outage.BarsRollback() {
		return false
	}
	return v.U.Options.OnFailure == model.OnFailureRollback && v.U.NoReturn == nil && len(unrevertable(v)) == 0
}

// Unkept returns the issue that a member reports when it has lost its previous binary.
func Unkept(why error) string {
	return legacy.NoPreviousBinary + why.Error() + ": restore that file; other members on the same platform have a copy"
}

// LostBinary returns the issue by which m has reported the loss of its previous binary, or "".
func LostBinary(m model.Member) string { return cmp.Or(m.LostBinary, legacy.LostBinary(m.Issues)) }

// KeepsNone reports whether m has reported the loss of its previous binary.
func KeepsNone(m model.Member) bool { return LostBinary(m) != "" }
