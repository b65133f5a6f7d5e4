package proof

import (
	"slices"

	"github.com/theseusd/theseus/internal/estate/update"
	"github.com/theseusd/theseus/model"
)

// ApprovalLimit is the number of approved versions that are kept for one schedule, and for all other runs together.
const ApprovalLimit = 4096

// Approval is a person's consent to some versions.
type Approval struct {
	model.UpdateApproval
	Versions []string `json:"versions"` // see VersionOf
}

// VersionOf returns the name of an update in an Approval.
func VersionOf(u update.Update) string { return u.Source + "=" + u.Version() }

// Bounded returns the newest approvals that are within ApprovalLimit. all is in the order of time.
func Bounded(all []Approval) []Approval {
	versions := 0
	for i, one := range slices.Backward(all) {
		versions += len(one.Versions)
		if versions > ApprovalLimit {
			return all[i+1:]
		}
	}
	return all
}

// Approved holds an approval for each version.
type Approved map[string]model.UpdateApproval

// Add keeps a version's first approval, unless a later one waives its bake.
func (a Approved) Add(one Approval) {
	for _, version := range one.Versions {
		if _, known := a[version]; !known || one.Now {
			a[version] = one.UpdateApproval
		}
	}
}

// LacksApproval reports whether an update needs an approval that nobody has given. A withheld one needs none.
func (r Rule) LacksApproval(u update.Update) bool {
	_, approved := r.Approved[VersionOf(u)]
	return r.RequireApproval && !approved && !r.withholds(u)
}
