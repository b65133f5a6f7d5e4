package fsm

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// roleOf classifies the transcript line of a command that has been applied to u. row is nil if it is about no member.
func roleOf(op Op, u *model.Upgrade, row *model.Progress, event model.LineEvent, note string) model.LineRole {
	switch op {
	case OpTurnClaim:
		return model.LineRoutine
	case OpTurnGrant, OpTurnLease:
		return roleIf(row != nil && row.Attempt-row.Before == 1, model.LineRoutine)
	case OpUpgradeVerified: // a member of Theseus says what it has tried
		return roleIf(!kind.Of(u).MovesCluster, model.LineRoutine)
	case OpTurnStep, OpUpgradeCorrect, OpUpgradeSick, OpRunBake, OpOutageReport:
		return roleIf(event.Step == model.StepFailed || event.Step == model.StepReverted, model.LineResult)
	case OpUpgradeReverted:
		requested := u.Asked != "" && u.Back == model.BackDone // that is no failure
		return roleIf(!requested, model.LineResult)
	case OpUpgradeMove:
		if u.Phase == model.PhaseFinished || u.Phase == model.PhaseFailed {
			return roleIf(event.Kind == model.LinePhase, model.LineResult)
		}
		return roleIf(u.Phase != model.PhaseMigrating && note == string(u.Phase), model.LineRoutine) // unless it has a remark
	}
	return ""
}

func roleIf(applies bool, role model.LineRole) model.LineRole {
	if applies {
		return role
	}
	return ""
}
