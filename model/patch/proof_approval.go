package patch

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// ApprovalLimit is the number of approved versions that are kept for one schedule, and for all other runs together.
const ApprovalLimit = 4096

// Approval is a person's consent to some versions.
type Approval struct {
	model.UpdateApproval
	Versions []string `json:"versions"` // see VersionOf
	// Aliases holds, by entry of Versions, the other versions that its binaries have. A withheld version may be any of them.
	Aliases map[string][]string `json:"aliases,omitempty" level:"12"`
}

// NoteAliases adds the Aliases of those of a host's updates that the approval covers.
func (a *Approval) NoteAliases(updates []Update) {
	for _, u := range updates {
		name := VersionOf(u)
		for _, one := range u.Binaries {
			known := one.To == u.Version() || slices.Contains(a.Aliases[name], one.To)
			if known || !slices.Contains(a.Versions, name) {
				continue
			}
			if a.Aliases == nil {
				a.Aliases = map[string][]string{}
			}
			a.Aliases[name] = append(a.Aliases[name], one.To)
		}
	}
}

// TakeBack removes the versions that a list withholds, and reports whether there were any.
func (a *Approval) TakeBack(list []model.PackageVersion) bool {
	var kept []string
	for _, name := range a.Versions {
		source, version, _ := strings.Cut(name, "=")
		binaries := []model.PackageChange{{Name: source, To: version}}
		for _, alias := range a.Aliases[name] {
			binaries = append(binaries, model.PackageChange{Name: source, To: alias})
		}
		if len(WithheldNames(binaries, WithFlavour(list, source), nil)) > 0 {
			delete(a.Aliases, name)
		} else {
			kept = append(kept, name)
		}
	}
	changed := len(kept) < len(a.Versions)
	a.Versions = kept
	return changed
}

// VersionOf returns the name of an update in an Approval.
func VersionOf(u Update) string { return u.Source + "=" + u.Version() }

// BoundApprovals returns the newest approvals that are within ApprovalLimit. all is in the order of time.
func BoundApprovals(all []Approval) []Approval {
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

// Baked says whether the first hosts have run an update. The state of a Verdict does not, since a missing approval, a waiver or
// a withdrawal takes its place.
func (r ProofRule) Baked(platform Platform, o Offer) model.BakeResult {
	r.RequireApproval = false
	r.Approved = nil
	o.Withdrawn = false
	switch v := r.Judge(platform, o); {
	case v.State == model.UpdateProven:
		return model.Baked
	case len(v.Installed) == 0:
		return model.BakeUntried
	case v.State == model.UpdateBaking:
		return model.Baking
	}
	return model.BakeUnproven
}

// LaterThan returns a later version of an update's source that the host has or is offered, or "".
func (h *Proof) LaterThan(u Update) string {
	for _, one := range u.Binaries {
		for _, o := range h.Offers {
			isLater := func(other model.PackageChange) bool {
				return other.Name == one.Name && h.Platform.Compare(other.To, one.To) > 0
			}
			if o.Source == u.Source && !o.Gone && !o.Withdrawn && slices.ContainsFunc(o.Binaries, isLater) {
				return o.Version()
			}
		}
		if p, installed := h.Packages[bareName(one.Name)]; installed && h.Platform.Compare(p.Version, one.To) > 0 {
			return p.Version
		}
	}
	return ""
}

// LacksApproval reports whether an update needs an approval that nobody has given. A withheld one needs none.
func (r ProofRule) LacksApproval(u Update) bool {
	_, approved := r.Approved[VersionOf(u)]
	return r.RequireApproval && !approved && !r.withholds(u)
}
