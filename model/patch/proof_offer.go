package patch

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
)

// Offer is an update that a host's repositories have, or that an open patch has downloaded.
type Offer struct {
	Update
	Seen      string   `json:"seen"` // the first sight of this version, RFC 3339
	Withdrawn bool     `json:"withdrawn,omitempty"`
	Kept      Download `json:"kept,omitzero"`
	Gone      bool     `json:"gone,omitempty"` // only Kept still has it
}

// Download names the files that a scheduled patch has left on a host whose turn has not begun.
type Download struct {
	Run      string `json:"run"`
	Schedule string `json:"schedule,omitempty"`
}

// KeptRuns returns the IDs of the runs whose downloads the host keeps, which are the newest few.
func (h *Proof) KeptRuns() (ids []string) {
	for _, o := range h.Offers {
		if o.Kept.Run != "" && !slices.Contains(ids, o.Kept.Run) {
			ids = append(ids, o.Kept.Run)
		}
	}
	slices.Sort(ids) // an ID begins with its time
	return ids[max(0, len(ids)-keptLimit):]
}

// Spend records that a turn uses up the downloads of a run.
func (h *Proof) Spend(run string) {
	for i, o := range h.Offers {
		if o.Kept.Run == run {
			h.Offers[i].Kept = Download{}
		}
	}
}

// Is reports whether an update is the same version of the same source. It may have other binaries.
func (o Offer) Is(u Update) bool {
	return o.Source == u.Source && slices.ContainsFunc(o.Binaries, func(one model.PackageChange) bool { return one.To == u.Version() })
}

// Offer returns an update with what the host knows about it. now is its first sight if it knows nothing.
func (h *Proof) Offer(u Update, now string) Offer {
	for _, old := range h.Offers {
		if old.Is(u) {
			return Offer{Update: u, Seen: min(old.Seen, now), Withdrawn: old.Withdrawn, Kept: old.Kept}
		}
	}
	return Offer{Update: u, Seen: now}
}

// Lacks reports whether an update would change the host.
func (h *Proof) Lacks(u Update) bool {
	return slices.ContainsFunc(u.Binaries, func(one model.PackageChange) bool {
		p, installed := h.Packages[bareName(one.Name)]
		if !installed {
			return one.From == ""
		}
		return h.Platform.Compare(p.Version, one.To) < 0
	})
}

// MayLack is like Lacks, and also true if the host's packages are unknown.
func (h *Proof) MayLack(u Update) bool { return len(h.Packages) == 0 || h.Lacks(u) }

// MayRun reports whether the host may have installed an update, even since its record. It cannot if it lacks that source,
// or leaves the update out.
func (h *Proof) MayRun(u Update) bool {
	if slices.ContainsFunc(h.Offers, func(o Offer) bool { return o.Is(u) && o.Held() != "" }) {
		return false
	}
	for name, p := range h.Packages {
		if cmp.Or(p.Source, name) == u.Source {
			return true
		}
	}
	return len(h.Packages) == 0
}

// Unoffered returns the later versions that another host has, of the binaries for which h knows no update. Its lists may be old.
func (h *Proof) Unoffered(other Proof) (changes []model.PackageChange) {
	offered := map[string]bool{}
	for _, o := range h.Offers {
		for _, one := range o.Binaries {
			offered[bareName(one.Name)] = true
		}
	}
	for name, own := range h.Packages {
		p, installed := other.Packages[name]
		if installed && p.Version != own.Version && !offered[name] && h.Platform.Compare(own.Version, p.Version) < 0 {
			changes = append(changes, model.PackageChange{Name: name, From: own.Version, To: p.Version})
		}
	}
	return changes
}

// Held returns why the host's own settings leave the update out, or "". Whether it is withheld is for the rule to say, since that may
// have changed after the host's record.
func (o Offer) Held() string {
	if why := o.Binaries[0].LeftOut; why != string(model.UpdateWithheld) {
		return why
	}
	return ""
}
