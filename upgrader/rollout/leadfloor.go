package rollout

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/policy"
)

// The floor is the version that has led (S8). Once the new version has led, an
// older leader's only act is to hand over to a member that is through; while all
// are rolled back it is the other way round. If nobody takes over in a few tries, it
// leads all the same: under the old gate it writes what everybody reads.

// misplaced: this member leads on the wrong side of the floor, and one on the
// right side may take over.
func misplaced(v Situation) bool {
	return v.wrongSide(v.Version) && v.Tries < Attempts && v.better() != ""
}

// wrongSide reports whether a member of a version should not lead.
func (v Situation) wrongSide(version string) bool {
	if v.Floor == "" {
		return false
	}
	if v.turned() {
		return policy.Older(v.Floor, version)
	}
	return policy.Older(version, v.Floor)
}

// turned: in a rollback the older version is the one that is to lead.
func (v Situation) turned() bool { return v.U != nil && v.U.Phase == model.PhaseReverting }

// better is a voter on the right side of the floor that is through.
func (v Situation) better() string {
	return v.oneOf(func(p model.Progress) bool {
		through := Finished(p)
		if v.turned() {
			through = p.Step == model.StepReverted
		}
		return through && !v.wrongSide(v.Members[p.ID].Version)
	})
}

// aboveFloor: this member leads, and with it a version that has not led before.
func aboveFloor(v Situation) bool {
	if v.Version == v.Floor {
		return false
	}
	if v.turned() {
		return v.Floor != "" && policy.Older(v.Version, v.Floor)
	}
	if v.U != nil && (v.U.Back == model.BackDone || policy.Older(v.U.Archive.Version, v.Version)) {
		return false // the cluster is not going to this version, so the floor would stay above it
	}
	return policy.Older(v.Gate, v.Version) && (v.Floor == "" || policy.Older(v.Floor, v.Version))
}

func moveFloor(v Situation) Action {
	return Action{Op: fsm.OpClusterFloor, Body: fsm.ClusterFloor{Before: v.Floor, Version: v.Version}}
}

// idlePhases are the rows of a cluster without an upgrade on record. One that was unstaged
// in the middle leaves records that the version before might not read.
func idlePhases() []phaseRow {
	return []phaseRow{
		{in(none), leader, "a member of the version that has led is to lead", sheltered, shelter, ""},
	}
}

// sheltered: this member leads below the floor, and another voter would not.
func sheltered(v Situation) bool { return v.shelter() != "" }

func shelter(v Situation) Action { return Action{Do: HandOver, To: v.shelter()} }

// shelter is any voter that is not below the floor.
func (s Observed) shelter() string {
	if s.Floor == "" || !policy.Older(s.Version, s.Floor) || s.Tries >= Attempts {
		return ""
	}
	var heirs []string
	for _, id := range s.Voters {
		if m := s.Members[id]; id != s.Me && m.Version != "" && !policy.Older(m.Version, s.Floor) {
			heirs = append(heirs, id)
		}
	}
	if len(heirs) == 0 {
		return ""
	}
	slices.Sort(heirs)
	return heirs[s.Tries%len(heirs)]
}
