package rollout

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// This file has the queries, other than Next, that share the tables' conditions.

// TooFew explains, with remedies, why restarting the next member would lose the quorum. It returns "" if it
// would not. For a service it returns the reason why the next host cannot be stopped.
func TooFew(u *model.Upgrade, s Observed) string {
	v := Look(u, s)
	if !v.kind().RestartsMember && v.waiting() != nil {
		return v.obstacle()
	}
	short := v.quorumShortfall()
	if short == "" {
		return ""
	}
	text := short + ": " + v.unavailableVoters(v.waiting().ID).Help() + ", or remove it"
	if slices.Contains(revertPhases(), u.Phase) { // do not suggest --ignore quorum, because a rollback takes no options
		return text
	}
	return text + ", or unstage the upgrade and start again with --ignore quorum"
}

// Compares reports whether the members' records must be compared before the next turn. mixed is true if the
// members run different images. A revert skips the comparison, since reverting is the remedy for diverged
// records.
func Compares(u *model.Upgrade, mixed bool) bool {
	return mixed && !slices.Contains(revertPhases(), u.Phase)
}

// Completion returns the action that completes an upgrade, for use after the final check of its
// data.
func Completion(u *model.Upgrade, s Observed) Action { return complete(Look(u, s)) }

// Idle returns this member's next action while no upgrade is on record.
func Idle(s Observed) Action {
	return decide(idlePhases(), none, Situation{Observed: s})
}

// Leftover returns this member's next action for the previous upgrade, while the next upgrade is in
// the given phase.
func Leftover(before *model.Upgrade, next model.Phase, s Observed) Action {
	return decide(leftoverPhases(), next, Look(before, s))
}

// MigrationNow returns the job for the named migration if it may run now, even if it has run
// before.
func MigrationNow(u *model.Upgrade, s Observed, name string) (job fsm.JobMigrate, ok bool) {
	v := Look(u, s)
	if !v.mayRunMigration(*u.Archive.Migration(name)) {
		return job, false
	}
	return v.job(name), true
}

// NeedsBackup reports whether this run's backup is still missing.
func NeedsBackup(u *model.Upgrade) bool { return needsBackup(Look(u, Observed{})) }

// Resting reports whether a stop, pause or rollback was requested.
func Resting(u *model.Upgrade) bool { return Called(Situation{U: u}) }

// Proving returns the ID of the canary while its test is pending, or "".
func Proving(u *model.Upgrade) string {
	if v := Look(u, Observed{}); u.Phase == model.PhaseRolling && canaryPending(v) {
		return v.canary()
	}
	return ""
}

// Awaited returns the IDs of the members that the upgrade waits for: the holders of turns, or those
// with a pending trial run or verification.
func Awaited(u *model.Upgrade) map[string]bool {
	ids := map[string]bool{}
	if u.Outage.Active() {
		for _, id := range u.Outage.Awaited() {
			ids[id] = true
		}
		return ids
	}
	for _, p := range u.Members {
		checks := u.Phase == model.PhaseChecking && p.Checked != u.Runs
		verifies := u.Phase == model.PhaseVerifying && !p.Verified
		if u.Turn == nil && Included(p) && (checks || verifies) {
			ids[p.ID] = true
		}
	}
	for _, t := range u.Turns() {
		ids[t.Member] = true
	}
	return ids
}

// Bystanders returns the members whose earlier answers may serve for the next turn. There are some only in a large cluster, before
// the turn of a single observer: the other observers, except for the canary, which has run the new version the longest.
func Bystanders(u *model.Upgrade, s Observed) (ids []string) {
	v := Look(u, s)
	if len(u.Members) <= largeCluster || !v.kind().MovesCluster || u.Phase != model.PhaseRolling || v.inWaves() {
		return nil
	}
	next, canary := v.waiting(), v.canary()
	if next == nil || slices.Contains(v.Voters, next.ID) {
		return nil
	}
	for _, p := range u.Members {
		if p.ID != next.ID && p.ID != canary && !slices.Contains(v.Voters, p.ID) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}
