package rollout

import (
	"github.com/theseusd/theseus/model"
)

// Rolling back: one member at a time too, whoever leads last. The steps of a turn are
// those of the way forward.

func rollbackPhases() []phaseRow {
	return []phaseRow{
		{in(model.PhaseReverting), leader, "service: it has passed its point of no return meanwhile", pastPoint, endBack, model.PhaseFailed},
		{in(model.PhaseReverting), leader, "a member could not be reverted", stuck, endBack, model.PhaseFailed},
		{backwards(), leader, "a member that was reverted runs the new image", contradicted, correct, ""},
		{in(model.PhaseReverting), leader, "a member to revert runs the old image", already, correct, ""},
		{in(model.PhaseReverting), leader, "no member could get the turn in time", stranded, endBack, model.PhaseFailed},
		{in(model.PhaseReverting), leader, "all are reverted", allBack, endBack, model.PhaseFailed},

		{backwards(), leader, "another member is to be reverted, all others are healthy", otherMayGo, grantBack, ""},
		{backwards(), leader, "another member is to be reverted", otherWaits, do(Survey), ""},
		{backwards(), leader, "only itself is to be reverted, and it is the only voter", aloneWaits, grantBack, ""},
		{backwards(), leader, "only itself is to be reverted", selfWaits, do(HandOver), ""},
	}
}

// backwards are the phases in which members are reverted: all of them, or one that failed
// and runs the new image all the same (S5).
func backwards() []model.Phase { return []model.Phase{model.PhaseReverting, model.PhaseFailed} }

// stuck: a member could not be rolled back.
func stuck(v Situation) bool {
	return v.turn == nil && v.anyRow(func(p model.Progress) bool { return p.Step == model.StepFailed })
}

// allBack: every member that takes part runs what it ran before.
func allBack(v Situation) bool {
	return v.turn == nil && !v.anyRow(func(p model.Progress) bool { return Included(p) && p.Step != model.StepReverted })
}
