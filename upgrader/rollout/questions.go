package rollout

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// What the loop asks beside Next, of the same tables.

// TooFew reports, with the numbers and with what helps, that too few voters would be left to
// write while the next member restarts; "" is enough. For a service it reports why its next host may not go.
func TooFew(u *model.Upgrade, s Observed) string {
	v := Look(u, s)
	if next := v.waiting(); u.OfServices() && next != nil {
		return v.objection(next.ID)
	}
	short := v.short()
	if short == "" {
		return ""
	}
	text := short + ": " + v.lacking(v.waiting().ID).Help() + ", or remove it"
	if slices.Contains(backwards(), u.Phase) { // which takes no options
		return text
	}
	return text + ", or unstage the upgrade and start again with --ignore quorum"
}

// Compares reports whether the members' records are compared before the next one goes: mixed
// is whether they run different images. When members are reverted, that is the cure and not
// the time to ask.
func Compares(u *model.Upgrade, mixed bool) bool {
	return mixed && !slices.Contains(backwards(), u.Phase)
}

// Completion completes an upgrade whose data was looked at.
func Completion(u *model.Upgrade, s Observed) Action { return complete(Look(u, s)) }

// Idle decides what this member does while no upgrade is on record.
func Idle(s Observed) Action {
	return decide(idlePhases(), none, Situation{Observed: s, hosts: s.Members})
}

// Leftover decides what this member does for the upgrade before, while the next one is in a
// phase.
func Leftover(before *model.Upgrade, next model.Phase, s Observed) Action {
	return decide(leftoverPhases(), next, Look(before, s))
}

// MigrationNow is the job that runs a migration of the package, if that may run now,
// again even.
func MigrationNow(u *model.Upgrade, s Observed, name string) (job fsm.JobMigrate, ripe bool) {
	v := Look(u, s)
	if !v.ripe(*u.Archive.Migration(name)) {
		return job, false
	}
	return v.job(name), true
}

// NeedsBackup reports whether the backup of this run is yet to be made.
func NeedsBackup(u *model.Upgrade) bool { return unbacked(Look(u, Observed{})) }

// Resting reports whether somebody asked that nothing new begins.
func Resting(u *model.Upgrade) bool { return Called(Situation{U: u}) }

// Proving is the member that has yet to prove that the new version works, before the next
// one goes; or "".
func Proving(u *model.Upgrade) string {
	if v := Look(u, Observed{}); u.Phase == model.PhaseRolling && unproven(v) {
		return v.first()
	}
	return ""
}

// Awaited are the members that an upgrade waits for now, by id: the one whose turn it is, or
// those that have yet to try the new version, or to verify that it works.
func Awaited(u *model.Upgrade) map[string]bool {
	ids := map[string]bool{}
	for _, p := range u.Members {
		checks := u.Phase == model.PhaseChecking && p.Checked != u.Runs
		verifies := u.Phase == model.PhaseVerifying && !p.Verified
		if u.Turn == nil && Included(p) && (checks || verifies) {
			ids[p.ID] = true
		}
	}
	if u.Turn != nil {
		ids[u.Turn.Member] = true
	}
	return ids
}
