package rollout

import (
	"github.com/theseusd/theseus/model"
)

// rollbackPhases reverts one member at a time, the leader last. Its turns use the same steps as the
// upgrade.

func rollbackPhases() []phaseRow {
	return []phaseRow{
		{in(model.PhaseReverting), leader, "service: the point of no return has been passed", pastPoint, endBack, model.PhaseFailed},
		{in(model.PhaseReverting), leader, "a member could not be reverted", stuck, endBack, model.PhaseFailed},
		{backwards(), leader, "a member marked reverted runs the new binary", contradicted, correct, ""},
		{in(model.PhaseReverting), leader, "a waiting member already runs the old binary", already, correct, ""},
		{in(model.PhaseReverting), leader, "no turn was granted in time", stranded, endBack, model.PhaseFailed},
		{in(model.PhaseReverting), leader, "all members are reverted", allBack, endBack, model.PhaseFailed},

		{backwards(), leader, "service: hosts wait to revert, and max-unavailable allows a wave", waveMayGo, grantWave, ""},
		{backwards(), leader, "another member waits to revert, and all are healthy", otherMayGo, grantBack, ""},
		{backwards(), leader, "another member waits to revert", otherWaits, do(Survey), ""},
		{backwards(), leader, "only the leader waits to revert, and it is the only voter", aloneWaits, grantBack, ""},
		{backwards(), leader, "only the leader waits to revert", selfWaits, do(HandOver), ""},
	}
}

// backwards returns the phases in which members are reverted. In PhaseFailed, that applies only to
// a failed member that still runs the new image (S5).
func backwards() []model.Phase { return []model.Phase{model.PhaseReverting, model.PhaseFailed} }

// stuck reports whether a member could not be reverted.
func stuck(v Situation) bool {
	return v.turn == nil && v.anyRow(func(p model.Progress) bool { return p.Step == model.StepFailed })
}

// allBack reports whether every participant is reverted.
func allBack(v Situation) bool {
	return v.turn == nil && !v.anyRow(func(p model.Progress) bool { return Included(p) && p.Step != model.StepReverted })
}
