package rollout

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
)

// This file has the rows for failures and operators' requests. Urgent rows are tried before the
// ordinary ones, and late rows after them.

func urgentPhases() []phaseRow {
	all := []model.Phase{model.PhaseRolling, model.PhaseVerifying, model.PhaseMigrating, model.PhaseFinished, model.PhaseFailed, model.PhaseReverting}
	forward := []model.Phase{model.PhaseChecking, model.PhaseRolling, model.PhaseVerifying, model.PhaseMigrating, model.PhaseFinished, model.PhaseFailed}
	turning := []model.Phase{model.PhaseRolling, model.PhaseFinished, model.PhaseFailed, model.PhaseReverting}
	return []phaseRow{
		{all, leader, "theseusd: its version should not lead, and another voter can take over", ifMovesCluster(shouldStepAside), do(StepAside), ""},
		{all, leader, "theseusd: its version leads for the first time", ifMovesCluster(aboveFloor), moveFloor, ""},
		{all, leader, "service: the new version leads, and cannot be rolled back once it does", ifPasses(ledEarly), pointPassed, ""},
		{all, leader, "a stop was requested, and no turn is open", stoppedIdle, clear, cleared},
		{forward, leader, "a rollback was requested, no turn is open, and migrations must be undone first", undoDue, undo, ""},
		{forward, leader, "a rollback was requested, and no turn is open", rollbackMayBegin, TurnBack, model.PhaseReverting},

		{[]model.Phase{model.PhaseChecking, model.PhaseRolling, model.PhaseVerifying}, leader, "host: all of its hosts were removed from the cluster", noHostLeft, failWithoutHosts, model.PhaseFailed},

		{in(model.PhaseChecking), leader, "a stop was requested", stopped, clear, cleared},
		{in(model.PhaseChecking), leader, "all checks have ended, and one found a problem", checksFailed, endRun, model.PhaseFailed},
		{in(model.PhaseChecking), leader, "an expand migration failed", expandFailed, endRun, model.PhaseFailed},

		{in(model.PhaseRolling), leader, "the canary test shows that the new version does not work", canaryFailed, rejectCanary, ""},
		{in(model.PhaseRolling), leader, "the rollout failed, and an automatic rollback is requested and possible", rolloutFailedAutoRollback, TurnBack, model.PhaseReverting},
		{in(model.PhaseRolling), leader, "a member failed or was reverted, the canary test failed, or records differ", rolloutFailed, endRun, model.PhaseFailed},
		{turning, leader, "service: another pass is due", ifPasses(passChangeDue), changePass, ""},
		{in(model.PhaseRolling), leader, "a member marked done runs the old binary", contradicted, correctStep, ""},
		{in(model.PhaseRolling), leader, "a waiting member already runs the new binary", alreadyAtTarget, skip, ""},
		{in(model.PhaseRolling), leader, "host: a waiting host has nothing to do", hostIdle, skipIdleHost, ""},
		{in(model.PhaseRolling), leader, "no turn was granted in time, and an automatic rollback is requested and possible", grantTimedOutAutoRollback, TurnBack, model.PhaseReverting},
		{in(model.PhaseRolling), leader, "no turn was granted in time", grantTimedOut, endRun, model.PhaseFailed},

		{[]model.Phase{model.PhaseMigrating, model.PhaseFinished}, leader, "a migration blocks writes and makes no progress", stallTimedOut, pauseStalled, ""},
	}
}

func latePhases() []phaseRow {
	return []phaseRow{
		{[]model.Phase{model.PhaseChecking, model.PhaseVerifying}, leader, "the time limit has passed", overdue, endRun, model.PhaseFailed},
		{[]model.Phase{model.PhaseRolling, model.PhaseFinished}, leader, "service: an instance reports bad health during the soak or a hold", ifPasses(unhealthyInSoak), do(Recheck), model.PhaseRolling},

		{in(model.PhaseMigrating), leader, "a member runs another binary, and must catch up before the next migration", migrationDeferred, endRun, model.PhaseFinished},

		{in(model.PhaseFinished), member, "it missed the upgrade and has returned", mustCatchUp, rejoin, ""},
		{in(model.PhaseFinished), leader, "a member marked done runs the old binary", contradicted, correctStep, ""},
		{in(model.PhaseFinished), leader, "a waiting member already runs the new binary", alreadyAtTarget, skip, ""},
		{in(model.PhaseFinished), leader, "service: late hosts wait, and max-unavailable allows a wave", waveMayGo, grantWave, ""},
		{in(model.PhaseFinished), leader, "a late member waits, and all are healthy", otherMayGo, grant, ""},
		{in(model.PhaseFinished), leader, "a late member waits", otherWaits, do(Survey), ""},
		{in(model.PhaseFinished), leader, "only the leader is behind, and it is the only voter", soleVoterWaits, grant, ""},
		{in(model.PhaseFinished), leader, "only the leader is behind", selfWaits, do(HandOver), ""},
	}
}

func urgentSteps() []stepRow {
	granted := []model.Step{model.StepWaiting, model.StepReverting}
	return []stepRow{
		{wholeTurn(), leader, "service, host: the time limit has passed, and the turn has not taken a whole host", ifResumed(turnExpired), failTurn, model.StepFailed}, // applies even if the leader itself has the turn
		{append(beforeSwap(), model.StepWaiting), holder, "theseusd: its new binary reports a different version than the package", ifMovesCluster(mislabelled), failMislabelled, model.StepFailed},
		{on(model.StepWaiting), holder, "its trial run is pending", missedTrialRun, do(Check), ""},
		{on(model.StepWaiting), holder, "its trial run found a problem", trialRunFailed, failTurn, model.StepFailed},
		{granted, leader, "a stop, pause or rollback was requested", Called, withdraw, ""},
		{on(model.StepWaiting), leader, "host: the window has closed", windowClosed, withdrawUntilOpen, ""},
		{beforeSwap(), holder, "theseusd: it became leader after its claim", electedAfterClaim, releaseTurn, model.StepWaiting},
		{append(beforeSwap(), model.StepProbation), holder, "theseusd: its watcher restored the previous binary", unlessResumed(watcherReverted), revert, model.StepReverted},
		{beforeSwap(), holder, "theseusd: it restarted without the swap", unlessResumed(swapRetryable), releaseTurn, model.StepWaiting},
		{beforeSwap(), holder, "theseusd: it restarted without the swap in its last attempt", unlessResumed(swapAttemptsExhausted), failTurn, model.StepFailed},
		{on(model.StepProbation), leader, "theseusd: the member restarted", unlessResumed(restarted), startProbation, model.StepProbation},
	}
}

func lateSteps() []stepRow {
	return []stepRow{
		{wholeTurn(), leader, "theseusd: the time limit has passed", unlessResumed(overdue), failTurn, model.StepFailed},
	}
}

// wholeTurn returns every step that the holder of a turn can be in.
func wholeTurn() []model.Step {
	return append(beforeSwap(), model.StepWaiting, model.StepReverting, model.StepProbation)
}

// mislabelled reports whether this member runs the package's binary, but that binary reports a different
// version than the package states. No swap can fix that.
func mislabelled(v Situation) bool { return !v.turn.Back && v.U.Archive.MislabelledOn(v.Members[v.Me]) }

// missedTrialRun reports whether the holder missed the checking phase, for example because it catches up with a
// finished upgrade.
func missedTrialRun(v Situation) bool { return !Called(v) && v.p.Checked != v.U.Runs }

// trialRunFailed reports whether the holder's trial run found a problem.
func trialRunFailed(v Situation) bool { return v.p.Checked == v.U.Runs && len(v.p.Findings) > 0 }

// electedAfterClaim reports whether the holder became leader after its claim. A leader must hand over before
// it restarts.
func electedAfterClaim(v Situation) bool {
	return v.kind().RestartsMember && ownsClaim(v) && v.Leading && len(v.Voters) > 1
}

// watcherReverted reports whether the watcher restored the previous binary in this attempt.
func watcherReverted(v Situation) bool {
	return v.Verdict != nil && v.Verdict.Upgrade == v.U.ID && v.Verdict.Attempt == v.turn.Attempt && !v.atTarget(v.Me)
}

// swapMissed reports whether the member restarted after its claim without changing its binary.
func swapMissed(v Situation) bool {
	return v.turn.Claimed && v.turn.Boot != v.Boot && !v.atTarget(v.Me)
}

// attemptsLeft reports whether the holder has used fewer than Attempts in this run.
func attemptsLeft(v Situation) bool { return v.p.Attempt-v.p.Before < Attempts }

// swapRetryable reports whether a missed swap may be retried.
func swapRetryable(v Situation) bool { return swapMissed(v) && attemptsLeft(v) }

// swapAttemptsExhausted reports whether a missed swap was the last attempt.
func swapAttemptsExhausted(v Situation) bool { return swapMissed(v) && !attemptsLeft(v) }

// restarted reports whether the holder restarted during probation, which then starts over.
func restarted(v Situation) bool {
	return v.atTarget(v.turn.Member) && v.Members[v.turn.Member].Boot != v.p.Boot
}

// stopped reports whether a stop was requested. In the checking phase nothing has changed yet, so the upgrade
// can be deleted at once.
func stopped(v Situation) bool { return v.U.Stop }

// stoppedIdle reports whether a stop was requested and no turn is open.
func stoppedIdle(v Situation) bool { return v.U.Stop && v.turn == nil }

// rollbackMayBegin reports whether a requested rollback can begin: no turn is open, and all migrations are
// undone.
func rollbackMayBegin(v Situation) bool {
	return v.U.Rollback != "" && v.turn == nil && !v.U.Stop && len(v.U.Moved) == 0 && !v.U.Outage.BarsRollback()
}

// checksFailed reports whether a trial run found a problem. It waits for all trial runs, so that every problem
// is reported at once.
func checksFailed(v Situation) bool {
	checked := func(p model.Progress) bool { return p.Checked == v.U.Runs }
	refuses := func(p model.Progress) bool { return len(p.Findings) > 0 && !v.goesOnWithout(p) }
	return v.all(checked) && v.any(refuses)
}

// rolloutFailed reports whether the rollout has failed: a member failed or was reverted, the canary test
// failed, or the versions' records diverged.
func rolloutFailed(v Situation) bool {
	disproved := v.U.Proof != nil && len(v.U.Proof.Findings) > 0
	return v.turn == nil && (len(v.Apart) > 0 || disproved || len(v.U.Lost) > 0 || v.anyRow(func(p model.Progress) bool {
		return p.Step == model.StepFailed || p.Step == model.StepReverted
	}))
}

// rolloutFailedAutoRollback reports whether the rollout has failed and is to be rolled back automatically.
func rolloutFailedAutoRollback(v Situation) bool { return rolloutFailed(v) && autoRollback(v) }

// canaryFailed reports whether the canary test showed that the new version does not work. The
// canary is then reverted automatically (S5).
func canaryFailed(v Situation) bool {
	proof := v.U.Proof
	if v.turn != nil || proof == nil || !proof.Unfit || proof.Run != v.U.Runs {
		return false
	}
	p := v.U.Member(proof.Member)
	return p != nil && p.Step == model.StepDone
}

// contradicted reports whether a member's image contradicts its recorded step (S5).
func contradicted(v Situation) bool { return v.turn == nil && v.contradictory() != nil }

// contradictory returns the first member whose image contradicts its step, or nil. It ignores a completed
// upgrade of services: after that, only an operator changes a host's files, and does so without a restart.
func (v Situation) contradictory() *model.Progress {
	if !v.kind().MovesCluster && v.U.Completed {
		return nil
	}
	for i, p := range v.U.Members {
		u := v.unit(p)
		recorded, other := Finished(p), p.Image
		if v.U.Phase == model.PhaseReverting || v.U.Back == model.BackDone {
			recorded, other = p.Step == model.StepReverted, u.Target
		}
		if recorded && other != "" && u.Image == other && !v.arrivedAt(p) {
			return &v.U.Members[i]
		}
	}
	return nil
}

// LeftOut reports whether a member's exclusion still applies. It ends when the member restarts or
// the upgrade is completed.
func LeftOut(up *model.Upgrade, m model.Member) bool {
	p := up.Member(m.ID)
	return p != nil && p.Step == model.StepExcluded && p.Boot != "" && p.Boot == m.Boot && !up.Completed
}

// Spent reports whether a member has used all of its attempts in this run.
func Spent(p model.Progress) bool { return p.Attempt-p.Before >= Attempts }

// mustCatchUp reports whether this member must catch up with a finished upgrade, because it was
// excluded, joined later or failed to come back. A different build of the same version does not
// count: someone installed it on purpose.
func mustCatchUp(v Situation) bool {
	if !v.kind().MovesCluster {
		return Lags(v.whole, v.Members[v.Me]) && !v.is(holder)
	}
	p, me := v.U.Member(v.Me), v.Members[v.Me]
	out := p == nil || p.Step == model.StepExcluded && !LeftOut(v.U, me) || p.Step == model.StepFailed && p.Boot != v.Boot && !Spent(*p)
	return out && !v.atTarget(v.Me) && release.Older(me.Version, v.U.Archive.Version)
}

// grantTimedOut reports whether the deadline passed without a turn being granted, for example because a
// member is down, a handover fails or the canary cannot be tested.
func grantTimedOut(v Situation) bool {
	return v.mayGrant() && (v.any(v.YetToGo) || canaryPending(v)) && overdue(v)
}

// grantTimedOutAutoRollback reports whether grantTimedOut holds and the upgrade is to be rolled back
// automatically.
func grantTimedOutAutoRollback(v Situation) bool { return grantTimedOut(v) && autoRollback(v) }

// alreadyAtTarget reports whether a waiting member already runs its target.
func alreadyAtTarget(v Situation) bool {
	return v.turn == nil && !Called(v) && !v.Maintenance && v.kind().HasPackage && v.waitingAtTarget() != nil
}

// waitingAtTarget returns the first waiting member that runs its target, or nil.
func (v Situation) waitingAtTarget() *model.Progress {
	for i, p := range v.U.Members {
		if v.YetToGo(p) && v.arrivedAt(p) && !(v.goesBack(p.ID) && v.faulty(p)) {
			return &v.U.Members[i]
		}
	}
	return nil
}
