package rollout

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/policy"
)

// What operators ask for and what goes wrong: the urgent rows are tried before the
// ordinary ones, the late rows after them.

func urgentPhases() []phaseRow {
	all := []model.Phase{model.PhaseRolling, model.PhaseVerifying, model.PhaseMigrating, model.PhaseFinished, model.PhaseFailed, model.PhaseReverting}
	forward := []model.Phase{model.PhaseChecking, model.PhaseRolling, model.PhaseVerifying, model.PhaseMigrating, model.PhaseFinished, model.PhaseFailed}
	turning := []model.Phase{model.PhaseRolling, model.PhaseFinished, model.PhaseFailed, model.PhaseReverting}
	return []phaseRow{
		{all, leader, "theseusd: a member of the version that has led is to lead", ofDaemon(misplaced), do(StepAside), ""},
		{all, leader, "theseusd: no member of its version has led before", ofDaemon(aboveFloor), moveFloor, ""},
		{all, leader, "service: the new version leads, and cannot be rolled back once it does", ofService(ledEarly), pointPassed, ""},
		{all, leader, "stop is asked for, no turn is open", stoppedIdle, clear, cleared},
		{forward, leader, "a rollback is asked for, no turn is open, data migrations are to be undone first", undoDue, undo, ""},
		{forward, leader, "a rollback is asked for, no turn is open", backAsked, TurnBack, model.PhaseReverting},

		{in(model.PhaseChecking), leader, "stop is asked for", stopped, clear, cleared},
		{in(model.PhaseChecking), leader, "a member found a problem", found, end, model.PhaseFailed},
		{in(model.PhaseChecking), leader, "expanding the data failed", expandFailed, end, model.PhaseFailed},

		{in(model.PhaseRolling), leader, "the first member is done, and its version does not work", unfitForWork, discredit, ""},
		{in(model.PhaseRolling), leader, "a member failed, and a failure is to be rolled back, which every member can be", fellOutBack, TurnBack, model.PhaseReverting},
		{in(model.PhaseRolling), leader, "a member failed or was reverted", fellOut, end, model.PhaseFailed},
		{[]model.Phase{model.PhaseRolling, model.PhaseFinished}, leader, "service: an instance is unhealthy during the soak", ofService(sickInSoak), failSick, model.PhaseRolling},
		{turning, leader, "service: another pass is due", ofService(passOver), changePass, ""},
		{in(model.PhaseRolling), leader, "a member that was done runs the old image", contradicted, correct, ""},
		{in(model.PhaseRolling), leader, "a member that waits runs the target", already, skip, ""},
		{in(model.PhaseRolling), leader, "no member could get the turn in time, and a failure is to be rolled back, which every member can be", strandedBack, TurnBack, model.PhaseReverting},
		{in(model.PhaseRolling), leader, "no member could get the turn in time", stranded, end, model.PhaseFailed},

		{[]model.Phase{model.PhaseMigrating, model.PhaseFinished}, leader, "a migration holds writes and makes no progress", stallOver, pauseStalled, ""},
	}
}

func latePhases() []phaseRow {
	return []phaseRow{
		{[]model.Phase{model.PhaseChecking, model.PhaseVerifying}, leader, "the time limit has passed", overdue, end, model.PhaseFailed},

		{in(model.PhaseFinished), member, "it was left out, and is back", behind, back, ""},
		{in(model.PhaseFinished), leader, "a member that was done runs the old image", contradicted, correct, ""},
		{in(model.PhaseFinished), leader, "a member that waits runs the target", already, skip, ""},
		{in(model.PhaseFinished), leader, "another member is back, all others are healthy", otherMayGo, grant, ""},
		{in(model.PhaseFinished), leader, "another member is back", otherWaits, do(Survey), ""},
		{in(model.PhaseFinished), leader, "only itself is behind, and it is the only voter", aloneWaits, grant, ""},
		{in(model.PhaseFinished), leader, "only itself is behind", selfWaits, do(HandOver), ""},
	}
}

func urgentSteps() []stepRow {
	granted := []model.Step{model.StepWaiting, model.StepReverting}
	return []stepRow{
		{append(beforeSwap(), model.StepWaiting), holder, "theseusd: it runs the image, which is another version than the archive states", ofDaemon(mislabelled), denounce, model.StepFailed},
		{on(model.StepWaiting), holder, "it has not tried the new binary in this run", untried, do(Check), ""},
		{on(model.StepWaiting), holder, "its trial run found a problem", unfit, giveUp, model.StepFailed},
		{granted, leader, "stop, a pause or a rollback is asked for", Called, withdraw, ""},
		{beforeSwap(), holder, "theseusd: it was elected leader since it claimed", ofDaemon(elected), release, model.StepWaiting},
		{append(beforeSwap(), model.StepProbation), holder, "theseusd: its watcher restored the image before", ofDaemon(putBack), revert, model.StepReverted},
		{beforeSwap(), holder, "theseusd: it restarted on the image before", ofDaemon(unswapped), release, model.StepWaiting},
		{beforeSwap(), holder, "theseusd: it restarted so for the third time", ofDaemon(exhausted), giveUp, model.StepFailed},
		{on(model.StepProbation), leader, "theseusd: the member restarted", ofDaemon(restarted), admit, model.StepProbation},
	}
}

func lateSteps() []stepRow {
	whole := append(beforeSwap(), model.StepWaiting, model.StepReverting, model.StepProbation)
	return []stepRow{
		{whole, leader, "the time limit has passed", overdue, giveUp, model.StepFailed},
	}
}

// mislabelled: this member runs the very image, and that is another version than
// the archive states. No swap changes that.
func mislabelled(v Situation) bool { return !v.turn.Back && v.U.Archive.MislabelledOn(v.Members[v.Me]) }

// untried: a member that goes after the end had no part in the checking.
func untried(v Situation) bool { return !Called(v) && v.p.Checked != v.U.Runs }

// unfit: the trial run of the member whose turn it is found a problem.
func unfit(v Situation) bool { return v.p.Checked == v.U.Runs && len(v.p.Findings) > 0 }

// elected: the member leads now, and a leader does not restart before it handed over.
func elected(v Situation) bool { return same(v) && v.Leading && len(v.Voters) > 1 }

// putBack: the new binary died too often, and the watcher restored the one before.
func putBack(v Situation) bool {
	return v.Verdict != nil && v.Verdict.Upgrade == v.U.ID && v.Verdict.Attempt == v.turn.Attempt && !v.atTarget(v.Me)
}

// swapMissed: the process that claimed is gone, and the image before runs again.
func swapMissed(v Situation) bool {
	return v.turn.Claimed && v.turn.Boot != v.Boot && !v.atTarget(v.Me)
}

// attemptsLeft: the member has tried less than three times in this run.
func attemptsLeft(v Situation) bool { return v.p.Attempt-v.p.Before < Attempts }

// unswapped: the swap was missed, and may be tried again.
func unswapped(v Situation) bool { return swapMissed(v) && attemptsLeft(v) }

// exhausted: the swap was missed for the last time.
func exhausted(v Situation) bool { return swapMissed(v) && !attemptsLeft(v) }

// restarted: the member runs its target, in another process than the one on probation,
// which begins anew.
func restarted(v Situation) bool {
	return v.atTarget(v.turn.Member) && v.Members[v.turn.Member].Boot != v.p.Boot
}

// stopped: nothing has changed yet, so that the upgrade may be unstaged at once.
func stopped(v Situation) bool { return v.U.Stop }

// stoppedIdle: an open turn is ended first.
func stoppedIdle(v Situation) bool { return v.U.Stop && v.turn == nil }

// backAsked: the data is where the version before expects it, so that members may be rolled back.
func backAsked(v Situation) bool {
	return v.U.Rollback != "" && v.turn == nil && !v.U.Stop && len(v.U.Moved) == 0
}

// found waits for every trial run, so that all that has to be repaired is reported at once.
func found(v Situation) bool {
	checked := func(p model.Progress) bool { return p.Checked == v.U.Runs }
	return v.all(checked) && v.any(func(p model.Progress) bool { return checked(p) && len(p.Findings) > 0 })
}

// fellOut: a member did not get there, the new version does not work as it
// should, or members of two versions made different records of the same commands.
func fellOut(v Situation) bool {
	return v.turn == nil && (len(v.Apart) > 0 || v.U.Proof != nil && len(v.U.Proof.Findings) > 0 || v.anyRow(func(p model.Progress) bool {
		return p.Step == model.StepFailed || p.Step == model.StepReverted
	}))
}

// fellOutBack: the same, and all members are to be rolled back.
func fellOutBack(v Situation) bool { return fellOut(v) && backByItself(v) }

// unfitForWork: what the first member does on the new version is no good, as its
// proof says. It has failed, and is rolled back by itself (S5).
func unfitForWork(v Situation) bool {
	proof := v.U.Proof
	if v.turn != nil || proof == nil || !proof.Unfit || proof.Run != v.U.Runs {
		return false
	}
	p := v.U.Member(proof.Member)
	return p != nil && p.Step == model.StepDone
}

// contradicted: a member runs another image than its step on record states (S5).
func contradicted(v Situation) bool { return v.turn == nil && v.contradictory() != nil }

// contradictory is the first such member.
func (v Situation) contradictory() *model.Progress {
	for i, p := range v.U.Members {
		said, other := Finished(p), p.Image
		if v.U.Phase == model.PhaseReverting || v.U.Back == model.BackDone {
			said, other = p.Step == model.StepReverted, v.image(p.ID)
		}
		if said && other != "" && v.Members[p.ID].Image == other && !v.atTarget(p.ID) {
			return &v.U.Members[i]
		}
	}
	return nil
}

// LeftOut reports whether a member stays as it is since an operator left it out: in the process
// that it had then, and until the upgrade is completed. One that has started since is back.
func LeftOut(up *model.Upgrade, m model.Member) bool {
	p := up.Member(m.ID)
	return p != nil && p.Step == model.StepExcluded && p.Boot != "" && p.Boot == m.Boot && !up.Completed
}

// Spent reports whether a member has had all of its attempts in this run: it gets no more by itself.
func Spent(p model.Progress) bool { return p.Attempt-p.Before >= Attempts }

// behind: this member was left out, joined since or did not come back the last
// time, and the others are through.
// One of another build of the same version is not behind: somebody put it there.
func behind(v Situation) bool {
	if v.U.OfServices() {
		return Lags(v.whole, v.hosts[v.Me]) && !v.is(holder)
	}
	p, me := v.U.Member(v.Me), v.Members[v.Me]
	out := p == nil || p.Step == model.StepExcluded && !LeftOut(v.U, me) || p.Step == model.StepFailed && p.Boot != v.Boot && !Spent(*p)
	return out && !v.atTarget(v.Me) && policy.Older(me.Version, v.U.Archive.Version)
}

// stranded: for as long as a turn may last nobody could be given one, since a
// member is down, or took the leadership, or nobody could be asked for a proof.
func stranded(v Situation) bool { return v.free() && (v.any(v.YetToGo) || unproven(v)) && overdue(v) }

// strandedBack: the same, and all members are to be rolled back.
func strandedBack(v Situation) bool { return stranded(v) && backByItself(v) }

// already finds a member that has yet to go and runs what it is to run.
func already(v Situation) bool {
	return v.turn == nil && !Called(v) && !v.U.Archive.Restart && v.alreadyThere() != nil
}

// alreadyThere is the first such member.
func (v Situation) alreadyThere() *model.Progress {
	for i, p := range v.U.Members {
		if v.YetToGo(p) && v.atTarget(p.ID) {
			return &v.U.Members[i]
		}
	}
	return nil
}
