package rollout

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/policy"
)

// The ordinary way of an upgrade: nobody asks for anything else, and nothing fails.

func ordinaryPhases() []phaseRow {
	return []phaseRow{
		{in(model.PhaseChecking), member, "it has not tried the new binary in this run", unchecked, do(Check), ""},
		{in(model.PhaseChecking), leader, "every member passed, no backup was made for this run", ofDaemon(backupDue), do(BackUp), ""},
		{in(model.PhaseChecking), member, "service: every host passed, and this one is to make a backup", ofService(backsUp), do(BackUp), ""},
		{in(model.PhaseChecking), leader, "every member passed, the data is to be expanded", expandDue, migration, ""},
		{in(model.PhaseChecking), leader, "every member passed", mayRoll, move(model.PhaseRolling), model.PhaseRolling},

		{in(model.PhaseRolling), leader, "the first member is done, and has not proved that the version works", unproven, do(Prove), ""},
		{in(model.PhaseRolling), leader, "as many as asked are done", holdDue, hold, ""},
		{in(model.PhaseRolling), leader, "service: it soaks before its point of no return, and another twentieth has passed", soakDue, recordSoak, ""},
		{in(model.PhaseRolling), leader, "another member waits, all others are healthy and agree", otherMayGo, grant, ""},
		{in(model.PhaseRolling), leader, "another member waits", otherWaits, do(Survey), ""},
		{in(model.PhaseRolling), leader, "only itself waits, and it is the only voter", aloneWaits, grant, ""},
		{in(model.PhaseRolling), leader, "only itself waits", selfWaits, do(HandOver), ""},
		{in(model.PhaseRolling), leader, "all are done", allDone, move(model.PhaseVerifying), model.PhaseVerifying},

		{in(model.PhaseVerifying), member, "it has not written and read with the new version", unverified, do(Verify), ""},
		{in(model.PhaseVerifying), leader, "every member wrote and read, data is to be migrated", dataFirst, move(model.PhaseMigrating), model.PhaseMigrating},
		{in(model.PhaseVerifying), leader, "every member wrote and read", allVerified, end, model.PhaseFinished},

		{in(model.PhaseMigrating), leader, "data is to be migrated", migrateDue, migration, ""},
		{in(model.PhaseMigrating), leader, "all data is migrated", allMigrated, end, model.PhaseFinished},

		{in(model.PhaseFinished), leader, "data is to be migrated", migrateDue, migration, ""},
		{in(model.PhaseFinished), leader, "it soaks, and another twentieth has passed", soakDue, recordSoak, ""},
		{in(model.PhaseFinished), leader, "the soak is over, and data was migrated", completableData, do(Complete), ""},
		{in(model.PhaseFinished), leader, "the soak is over", completable, complete, ""},
		{in(model.PhaseFinished), leader, "completed, and a migration is due that waits for that", contractDue, migration, ""},
	}
}

func ordinarySteps() []stepRow {
	granted := []model.Step{model.StepWaiting, model.StepReverting}
	return []stepRow{
		{granted, holder, "its own executable is not prepared for this attempt", unarmed, do(Arm), ""},
		{granted, holder, "its own executable is prepared for this attempt", armed, claim, model.StepClaimed},
		{on(model.StepClaimed), holder, "in the process that claimed, or for a service in any", same, step(model.StepDraining), model.StepDraining},
		{on(model.StepDraining), holder, "in the process that claimed, or for a service in any", same, do(Drain), model.StepLeaving},
		{on(model.StepLeaving), holder, "in the process that claimed, or for a service in any", same, do(Swap), ""},
		{slices.Concat(granted, beforeSwap()), leader, "theseusd: the member reports that it runs its target", ofDaemon(arrived), admit, model.StepProbation},
		{on(model.StepProbation), leader, "theseusd: it was healthy for the whole probation, and is now", ofDaemon(settled), settle, model.StepDone},
		{on(model.StepProbation), leader, "theseusd: it was healthy for the whole probation", ofDaemon(askable), do(AskHealth), ""},
		{on(model.StepProbation), holder, "service: always", ofService(always), do(Watch), model.StepDone},
	}
}

// same: this process is the one that claimed. The image must not be the
// target's either: a boot id is random, but the image is the truth. The turn of a
// service is resumed by whichever process runs: its instance may be stopped.
func same(v Situation) bool {
	return v.turn.Claimed && (v.U.OfServices() || v.turn.Boot == v.Boot && !v.atTarget(v.Me))
}

// wanted: the member whose turn it is has something to swap for. It may run its target already: the
// turn was granted before it could report that, after a swap that had taken too long.
func wanted(v Situation) bool { return !Called(v) && (v.U.OfServices() || !v.atTarget(v.Me)) }

// armed: the copy of the new binary lies ready beside the one that runs.
func armed(v Situation) bool { return wanted(v) && v.Armed == v.turn.Attempt }

// unarmed: that is yet to be done, for this attempt.
func unarmed(v Situation) bool { return wanted(v) && v.Armed != v.turn.Attempt }

// arrived: the member runs its target, in another process than the one that claimed.
func arrived(v Situation) bool {
	return v.atTarget(v.turn.Member) && v.Members[v.turn.Member].Boot != v.turn.Boot
}

// seasoned: the member has run its target for the whole probation.
func seasoned(v Situation) bool {
	return v.Waited >= v.U.Options.Probation && v.atTarget(v.turn.Member)
}

// settled: and the very process that was on probation answered just now.
func settled(v Situation) bool {
	return seasoned(v) && v.Healthy != nil && v.Healthy.Member == v.turn.Member && v.Healthy.Boot == v.p.Boot
}

// unchecked: this member takes part, and has yet to try the new binary.
func unchecked(v Situation) bool {
	p := v.U.Member(v.Me)
	return p != nil && Included(*p) && p.Checked != v.U.Runs
}

// allChecked: every trial run ended, and none found a problem.
func allChecked(v Situation) bool {
	return v.all(func(p model.Progress) bool { return p.Checked == v.U.Runs && len(p.Findings) == 0 })
}

// unproven: before the second member goes, the first one has to prove that the
// new version works, and that the old one can read what it wrote.
func unproven(v Situation) bool {
	return !v.U.OfServices() && v.turn == nil && !Called(v) && v.first() != "" && (v.U.Proof == nil || v.U.Proof.Run != v.U.Runs)
}

// first is a member that is done.
func (v Situation) first() string {
	for _, p := range v.U.Members {
		if p.Step == model.StepDone {
			return p.ID
		}
	}
	return ""
}

// holdDue counts the members that went in this run: who ran the version before has
// shown nothing.
func holdDue(v Situation) bool {
	through := 0
	for _, p := range v.U.Members {
		if p.Step == model.StepDone && p.Attempt > p.Before {
			through++
		}
	}
	after := v.U.Options.HoldAfter
	return after > 0 && through >= after && v.U.Held != v.U.Runs && v.turn == nil && !Called(v) && v.any(v.YetToGo)
}

// allDone: no turn is open, and every member that takes part runs the target.
func allDone(v Situation) bool { return v.turn == nil && v.all(Finished) }

// unverified: this member runs the target, and has yet to write and read through itself.
func unverified(v Situation) bool {
	p := v.U.Member(v.Me)
	return p != nil && Included(*p) && !p.Verified && v.atTarget(v.Me)
}

// allVerified: every member that takes part wrote and read through itself, and still runs
// the target.
func allVerified(v Situation) bool {
	return v.all(func(p model.Progress) bool { return p.Verified && v.rowAtTarget(p) })
}

// completable: nothing is left that a rollback would still be wanted for. Whoever upgrades
// in background mode, or asked for a hold, completes it by hand.
func completable(v Situation) bool {
	return !v.U.Completed && !v.U.Options.Hold && !Soaking(v.U) && v.U.Options.Mode != model.ModeBackground &&
		v.everyoneThere() && len(Unfinished(v.U, model.Expand, model.Migrate)) == 0 &&
		(v.U.OfServices() || !policy.Older(v.U.Archive.Version, v.Gate))
}

// askable: all that is missing is that the member answers.
func askable(v Situation) bool { return seasoned(v) && !overdue(v) }
