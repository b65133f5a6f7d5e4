package rollout

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/model/spec"
)

// ordinaryPhases and ordinarySteps describe an upgrade without failures or operators' requests.

func ordinaryPhases() []phaseRow {
	return []phaseRow{
		{in(model.PhaseChecking), member, "its trial run is pending", trialRunPending, do(Check), ""},
		{in(model.PhaseChecking), leader, "service: all checks passed, and the package has expand or offline migrations", dataCheckDue, do(AskData), ""},
		{in(model.PhaseChecking), leader, "all checks passed, and this run has no backup", ifMovesCluster(backupDue), do(BackUp), ""},
		{in(model.PhaseChecking), member, "service: all checks passed, and this host makes the backup", ifPasses(makesBackup), do(BackUp), ""},
		{in(model.PhaseChecking), leader, "all checks passed, and an expand migration is due", expandDue, migration, ""},
		{in(model.PhaseChecking), leader, "all checks passed", mayRoll, beginRolling, model.PhaseRolling},

		{in(model.PhaseRolling), leader, "the first member is done, and its canary test is pending", canaryPending, do(Prove), ""},
		{in(model.PhaseRolling), leader, "service: an outage is planned, and turns may be granted", outageMayBegin, nextStage, ""},
		{in(model.PhaseRolling), leader, "the hold-after count is reached", holdDue, hold, ""},
		{in(model.PhaseRolling), leader, "service: another 5% of the soak before the point of no return has passed", soakDue, recordSoak, ""},
		{in(model.PhaseRolling), leader, "hosts or observers wait, and max-unavailable allows a wave", waveMayGo, grantWave, ""},
		{in(model.PhaseRolling), leader, "another member waits, all are healthy, and their records agree", otherMayGo, grant, ""},
		{in(model.PhaseRolling), leader, "another member waits", otherWaits, do(Survey), ""},
		{in(model.PhaseRolling), leader, "only the leader waits, and it is the only voter", soleVoterWaits, grant, ""},
		{in(model.PhaseRolling), leader, "only the leader waits", selfWaits, do(HandOver), ""},
		{in(model.PhaseRolling), leader, "all members are done", allDone, move(model.PhaseVerifying), model.PhaseVerifying},

		{in(model.PhaseVerifying), member, "its test write and read are pending", unverified, do(Verify), ""},
		{in(model.PhaseVerifying), leader, "all members are verified, and a migration is due", mustMigrateFirst, move(model.PhaseMigrating), model.PhaseMigrating},
		{in(model.PhaseVerifying), leader, "all members are verified", allVerified, endRun, model.PhaseFinished},

		{in(model.PhaseMigrating), leader, "a migration is due", migrateDue, migration, ""},
		{in(model.PhaseMigrating), leader, "all migrations are done", allMigrated, endRun, model.PhaseFinished},

		{in(model.PhaseFinished), leader, "a migration is due", migrateDue, migration, ""},
		{in(model.PhaseFinished), leader, "another 5% of the soak has passed", soakDue, recordSoak, ""},
		{in(model.PhaseFinished), leader, "the soak is over, and data was migrated", completableData, do(Complete), ""},
		{in(model.PhaseFinished), leader, "service: the soak is over", ifPasses(completable), do(Confirm), ""},
		{in(model.PhaseFinished), leader, "the soak is over", completable, complete, ""},
		{in(model.PhaseFinished), leader, "the upgrade is completed, and a contract migration or task is due", contractDue, migration, ""},
	}
}

func ordinarySteps() []stepRow {
	granted := []model.Step{model.StepWaiting, model.StepReverting}
	return []stepRow{
		{granted, holder, "the swap is not prepared for this attempt", unarmed, do(Arm), ""},
		{granted, holder, "the swap is prepared for this attempt", armed, claim, model.StepClaimed},
		{on(model.StepClaimed), holder, "this process claimed the turn (service, host: any process)", ownsClaim, step(model.StepDraining), model.StepDraining},
		{on(model.StepDraining), holder, "this process claimed the turn (service, host: any process)", ownsClaim, do(Drain), model.StepLeaving},
		{on(model.StepLeaving), holder, "this process claimed the turn (service, host: any process)", ownsClaim, do(Swap), ""},
		{slices.Concat(granted, beforeSwap()), leader, "theseusd: the member reports its target binary", unlessResumed(arrived), startProbation, model.StepProbation},
		{on(model.StepProbation), leader, "theseusd: probation is over, and the health check passed", unlessResumed(probationPassed), finishTurn, model.StepDone},
		{on(model.StepProbation), leader, "theseusd: probation is over", unlessResumed(healthCheckDue), do(AskHealth), ""},
		{on(model.StepProbation), holder, "service, host: always", ifResumed(always), do(Watch), model.StepDone},
	}
}

// ownsClaim reports whether this process claimed the turn. It also requires that the member does not run its
// target yet, because the image is more reliable than a random boot ID. Any process may resume a service's
// turn, since the instance may be stopped.
func ownsClaim(v Situation) bool {
	return v.turn.Claimed && (v.kind().AnyProcessResumes || v.turn.Boot == v.Boot && !v.atTarget(v.Me))
}

// needsSwap reports whether the member with the turn (the holder) still has to swap its binary. The holder
// may already run its target, if a slow swap ended and a new turn was granted before the holder reported its
// new image.
func needsSwap(v Situation) bool {
	return !Called(v) && (v.kind().AnyProcessResumes || !v.atTarget(v.Me))
}

// armed reports whether the next binary is prepared for this attempt.
func armed(v Situation) bool { return needsSwap(v) && v.Armed == v.turn.Attempt }

func unarmed(v Situation) bool { return needsSwap(v) && v.Armed != v.turn.Attempt }

// arrived reports whether the holder has restarted into its target since its claim.
func arrived(v Situation) bool {
	return v.atTarget(v.turn.Member) && v.Members[v.turn.Member].Boot != v.turn.Boot
}

// probationOver reports whether the holder has run its target for the whole probation.
func probationOver(v Situation) bool {
	return v.Waited >= v.U.Options.Probation && v.atTarget(v.turn.Member)
}

// probationPassed reports whether probation is over and the process on probation has just passed a health
// check.
func probationPassed(v Situation) bool {
	return probationOver(v) && v.Healthy != nil && v.Healthy.Member == v.turn.Member && v.Healthy.Boot == v.p.Boot
}

// trialRunPending reports whether this member's trial run is pending.
func trialRunPending(v Situation) bool {
	p := v.U.Member(v.Me)
	return p != nil && Included(*p) && p.Checked != v.U.Runs && !leaderTimedOut(v)
}

// leaderTimedOut reports whether this member leads and the time limit has passed. The leader then fails the
// run, even if it has work of its own pending.
func leaderTimedOut(v Situation) bool { return v.Leading && overdue(v) }

// allChecked reports whether every trial run has ended, and none keeps the run from going on.
func allChecked(v Situation) bool {
	return v.all(func(p model.Progress) bool { return p.Checked == v.U.Runs }) && !checksFailed(v)
}

// canaryPending reports whether the canary test is due. Before a second member restarts, the first must show
// that the new version works and that the previous version can read the new version's records.
func canaryPending(v Situation) bool {
	return v.kind().MovesCluster && v.turn == nil && !Called(v) && v.canary() != "" && (v.U.Proof == nil || v.U.Proof.Run != v.U.Runs)
}

// canary returns the ID of the first member that is done, or "".
func (v Situation) canary() string {
	for _, p := range v.U.Members {
		if p.Step == model.StepDone {
			return p.ID
		}
	}
	return ""
}

// upgraded counts the members that were upgraded in this run, not in an earlier one.
func (v Situation) upgraded() (n int) {
	for _, p := range v.U.Members {
		if p.Step == model.StepDone && p.Attempt > p.Before {
			n++
		}
	}
	return n
}

// holdDue reports whether Options.HoldAfter is reached.
func holdDue(v Situation) bool {
	return v.turn == nil && v.holdReached() && !Called(v) && v.any(v.YetToGo)
}

// holdReached reports whether the finished and the open turns reach Options.HoldAfter. Once no first host waits, those without
// a turn count too: otherwise a host that follows them would take their place.
func (v Situation) holdReached() bool {
	o := v.U.Options
	if o.HoldAfter == 0 || v.U.Held == v.U.Runs {
		return false
	}
	withoutTurn := len(o.First)
	for _, row := range v.U.Members {
		switch {
		case !slices.Contains(o.First, row.ID):
		case !Finished(row):
			return v.upgraded()+len(v.U.Turns()) >= o.HoldAfter
		case row.Step == model.StepDone:
			withoutTurn--
		}
	}
	return v.upgraded()+len(v.U.Turns())+withoutTurn >= o.HoldAfter
}

// allDone reports whether every participant has finished and no turn is open.
func allDone(v Situation) bool { return v.turn == nil && v.all(Finished) && !outage.Planned(v.whole) }

// unverified reports whether this member runs the target but has not yet passed a test write and read.
func unverified(v Situation) bool {
	p := v.U.Member(v.Me)
	return p != nil && Included(*p) && !p.Verified && v.atTarget(v.Me) && !leaderTimedOut(v)
}

// allVerified reports whether every participant is verified and still runs the target.
func allVerified(v Situation) bool {
	return v.all(func(p model.Progress) bool { return spec.LeftBehind(p) || p.Verified && v.unit(p).Arrived })
}

// completable reports whether the upgrade may complete automatically. If its options ask to wait for an
// operator, or in background mode, only an operator completes it.
func completable(v Situation) bool {
	return !v.U.Completed && !v.U.Finalizing() && !v.U.Options.Hold && !Soaking(v.U) && v.U.Options.Mode != model.ModeBackground &&
		v.allAtTargetAndIdle() && len(Unfinished(v.U, model.Expand, model.Migrate)) == 0 &&
		(!v.kind().MovesCluster || !release.Older(v.U.Archive.Version, v.Gate)) && SoakHeld(v.whole, v.Estate) == ""
}

// healthCheckDue reports whether only the final health check of the probation is missing.
func healthCheckDue(v Situation) bool { return probationOver(v) && !overdue(v) }
