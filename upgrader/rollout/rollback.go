package rollout

import (
	"github.com/theseusd/theseus/model"
)

// rollbackPhases reverts the members, the leader last. Its turns use the same steps as the
// upgrade.

func rollbackPhases() []phaseRow {
	return []phaseRow{
		{in(model.PhaseReverting), leader, "service: the point of no return has been passed", pastPoint, endRollback, model.PhaseFailed},
		{in(model.PhaseReverting), leader, "a member could not be reverted", revertFailed, endRollback, model.PhaseFailed},
		{revertPhases(), leader, "a member marked reverted runs the new binary", contradicted, correctStep, ""},
		{in(model.PhaseReverting), leader, "a waiting member already runs the old binary", alreadyAtTarget, correctStep, ""},
		{in(model.PhaseReverting), leader, "no turn was granted in time", grantTimedOut, endRollback, model.PhaseFailed},
		{in(model.PhaseReverting), leader, "all members are reverted", allReverted, endRollback, model.PhaseFailed},

		{revertPhases(), leader, "hosts or observers wait to revert, and max-unavailable allows a wave", waveMayGo, grantWave, ""},
		{revertPhases(), leader, "another member waits to revert, and all are healthy", otherMayGo, grantRevert, ""},
		{revertPhases(), leader, "another member waits to revert", otherWaits, do(Survey), ""},
		{revertPhases(), leader, "only the leader waits to revert, and it is the only voter", soleVoterWaits, grantRevert, ""},
		{revertPhases(), leader, "only the leader waits to revert", selfWaits, do(HandOver), ""},
	}
}

// revertPhases returns the phases in which members are reverted. In PhaseFailed, only a failed member
// that still runs the new image is reverted (S5).
func revertPhases() []model.Phase { return []model.Phase{model.PhaseReverting, model.PhaseFailed} }

// revertFailed reports whether a member could not be reverted.
func revertFailed(v Situation) bool {
	return v.turn == nil && v.anyRow(func(p model.Progress) bool { return p.Step == model.StepFailed })
}

// allReverted reports whether every participant is reverted.
func allReverted(v Situation) bool {
	return v.turn == nil && !v.anyRow(func(p model.Progress) bool { return Included(p) && p.Step != model.StepReverted })
}
