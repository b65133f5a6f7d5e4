package rollout

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/fsm"
)

// The floor is the minimum leader version (S8). Once the new version has led, an older leader's
// only action is to hand over to an upgraded member. During a rollback the direction is reversed.
// If no member takes over within a few tries, the leader carries on. That is safe, because the
// cluster version limits it to commands that every member can read.

// shouldStepAside reports whether this leader's version should not lead (see wrongSide), and another voter
// can take over.
func shouldStepAside(v Situation) bool {
	return v.wrongSide(v.Version) && v.Tries < Attempts && v.stepAsideTarget() != ""
}

// wrongSide reports whether a member of this version should not lead.
func (v Situation) wrongSide(version string) bool {
	if v.Floor == "" {
		return false
	}
	if v.rollingBack() {
		return release.Older(v.Floor, version)
	}
	return release.Older(version, v.Floor)
}

// rollingBack reports whether the older version should lead, as in a rollback.
func (v Situation) rollingBack() bool { return v.U != nil && v.U.Phase == model.PhaseReverting }

// stepAsideTarget returns a voter that has had its turn and whose version may lead, or "".
func (v Situation) stepAsideTarget() string {
	return v.oneOf(func(p model.Progress) bool {
		finished := Finished(p)
		if v.rollingBack() {
			finished = p.Step == model.StepReverted
		}
		return finished && !v.wrongSide(v.Members[p.ID].Version)
	})
}

// aboveFloor reports whether this leader's version should become the minimum leader version.
func aboveFloor(v Situation) bool {
	if v.Version == v.Floor {
		return false
	}
	if v.rollingBack() {
		return v.Floor != "" && release.Older(v.Version, v.Floor)
	}
	if v.U != nil && (v.U.Back == model.BackDone || release.Older(v.U.Archive.Version, v.Version)) {
		return false // the cluster is not being upgraded to this version, so the minimum leader version would stay above the cluster version forever
	}
	return release.Older(v.Gate, v.Version) && (v.Floor == "" || release.Older(v.Floor, v.Version))
}

func moveFloor(v Situation) Action {
	return Action{Op: fsm.OpClusterFloor, Body: fsm.ClusterFloor{Before: v.Floor, Version: v.Version}}
}

// idlePhases returns the rows that apply without an upgrade on record. An upgrade that was unstaged
// midway can leave records that the previous version cannot read.
func idlePhases() []phaseRow {
	return []phaseRow{
		{in(none), leader, "its version is below the minimum leader version, and another voter meets that minimum", leaderBelowFloor, handOverToFloor, ""},
	}
}

// leaderBelowFloor reports whether this leader is below the minimum leader version and another voter is not.
func leaderBelowFloor(v Situation) bool { return v.voterAtFloor() != "" }

func handOverToFloor(v Situation) Action { return Action{Do: HandOver, To: v.voterAtFloor()} }

// voterAtFloor returns a voter at or above the minimum leader version if this member is below it, or "".
func (s Observed) voterAtFloor() string {
	if s.Floor == "" || !release.Older(s.Version, s.Floor) || s.Tries >= Attempts {
		return ""
	}
	var candidates []string
	for _, id := range s.Voters {
		if m := s.Members[id]; id != s.Me && m.Version != "" && !release.Older(m.Version, s.Floor) {
			candidates = append(candidates, id)
		}
	}
	if len(candidates) == 0 {
		return ""
	}
	slices.Sort(candidates)
	return candidates[s.Tries%len(candidates)]
}
