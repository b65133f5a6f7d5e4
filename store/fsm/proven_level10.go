package fsm

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
)

// At protocol level 10 a run proves its versions for its schedule. From ServingLevel on, each host's patch.Proof replaces that list,
// and a first host takes its entries over.

// Proven holds the last version of each package that has passed a bake, by the release and architecture of the hosts.
type Proven map[string]map[string]string

// ProvenLimit is the number of proven versions of a schedule. Beyond it only those of the last bake count.
const ProvenLimit = 8192

func (p Proven) size() (n int) {
	for _, versions := range p {
		n += len(versions)
	}
	return n
}

// with returns the union of two sets, in which later wins.
func (p Proven) with(later Proven) Proven {
	all := Proven{}
	for _, set := range []Proven{p, later} {
		for platform, versions := range set {
			if all[platform] == nil {
				all[platform] = map[string]string{}
			}
			maps.Copy(all[platform], versions)
		}
	}
	switch {
	case all.size() <= ProvenLimit:
		return all
	case later.size() <= ProvenLimit:
		return later
	}
	return nil
}

func spreadsProven(u *model.Upgrade) bool {
	return patch.Purpose(u) == model.PatchCatchUp || u.Bake != nil && u.Bake.Over
}

// noteProven records the versions of a bake that is over. At a later level the first hosts have read the list by then.
func (p *ScheduleProgress) noteProven(b behaviour, versions Proven) {
	p.Proven = p.Proven.with(versions)
	p.Reached = nil
	if b.provesVersions {
		p.Proven = nil
	}
}

// noteReached records the hosts that an ended run has given the proven versions.
func (p *ScheduleProgress) noteReached(b behaviour, u *model.Upgrade) {
	if b.provesVersions || !spreadsProven(u) {
		return
	}
	for _, row := range u.Members {
		if !lags(row) && !spec.LeftBehind(row) && !slices.Contains(p.Reached, row.ID) {
			p.Reached = append(p.Reached, row.ID)
		}
	}
}

// ownsBakeTime reports whether a repeated run keeps the time of its bake. At a later level, that of a patch is with its versions.
func ownsBakeTime(b behaviour, u *model.Upgrade) bool {
	return !b.provesVersions || !patch.Updates(u)
}
