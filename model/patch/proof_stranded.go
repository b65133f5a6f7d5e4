package patch

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// ProvenBefore returns the latest proven version that a host lacks, among those before an offer. It returns none if the host
// has an offer or a download of that version, which a catch-up then installs.
func (r ProofRule) ProvenBefore(h Proof, later Offer) (_ Update, found bool) {
	for _, version := range r.versionsBefore(h.Platform, later.Update) {
		u := Update{Source: later.Source}
		for _, one := range later.Binaries {
			if one.From != "" && one.To == later.Version() { // a new binary comes with the later version
				u.Binaries = append(u.Binaries, model.PackageChange{Name: one.Name, From: one.From, To: version})
			}
		}
		if len(u.Binaries) == 0 || !h.Lacks(u) {
			break
		}
		if state := r.Judge(h.Platform, Offer{Update: u}).State; state == model.UpdateProven || state == model.UpdateUnapproved {
			return u, !slices.ContainsFunc(h.Offers, func(o Offer) bool { return o.Is(u) })
		}
	}
	return Update{}, false
}

// versionsBefore returns the earlier versions of an update that the first hosts have had, the latest first.
func (r ProofRule) versionsBefore(platform Platform, u Update) (all []string) {
	for _, first := range r.First {
		for _, one := range u.Binaries {
			for _, version := range first.Packages[bareName(one.Name)].versions() {
				if version != "" && platform.Compare(version, u.Version()) < 0 {
					all = append(all, version)
				}
			}
		}
	}
	slices.SortFunc(all, func(a, b string) int { return platform.Compare(b, a) })
	return slices.Compact(all)
}
