package self

import "github.com/theseusd/theseus/upgrader/rollout"

// catchupSituation describes why this member's store has stopped.
type catchupSituation struct {
	replaced bool   // the member must discard its records and copy the others'
	operator bool   // only an operator can repair it
	disk     bool   // a disk error stopped it, and the disk accepts writes again
	skipped  bool   // the others skipped the entry that stopped it; its next start will too
	full     string // describes a lack of disk space, or ""
}

// action is a recovery step for a stopped store.
type action string

const (
	resync          action = "restart, and copy the other members' records"
	waitForOperator action = "wait for an operator"
	waitForSpace    action = "wait for disk space"
	restart         action = "restart"
	skipToo         action = "restart, and skip that entry too"
	takeRelease     action = "copy the release that another member runs, test it, and switch to it"
)

func catchupRows() []rollout.Row[catchupSituation, action] {
	return []rollout.Row[catchupSituation, action]{
		rollout.When("every member", "the other members have replaced its records, or outvoted it", outvoted, resync),
		rollout.When("every member", "its records are damaged, or a resync has not helped", needsOperator, waitForOperator),
		rollout.When("every member", "a disk failure stopped it, the disk accepts writes again, and less than 16 MiB are free", diskStillFull, waitForSpace),
		rollout.When("every member", "a disk failure stopped it, and the disk accepts writes again", recovered, restart),
		rollout.When("every member", "a majority of the other voters has skipped the log entry at which it stopped", skipped, skipToo),
		rollout.When("every member", "it stopped for another reason, such as data that only a later version reads", otherwise, takeRelease),
	}
}

// outvoted reports whether the member's records have diverged from the cluster's history.
func outvoted(s catchupSituation) bool { return s.replaced }

// needsOperator reports whether a retry would fail the same way in any version. The member's issues give the
// remedy.
func needsOperator(s catchupSituation) bool { return s.operator }

// diskStillFull reports whether the disk is still full. A member that restarted now would stop again at once.
func diskStillFull(s catchupSituation) bool { return s.disk && s.full != "" }

// recovered reports whether the disk accepts writes again. A restart then reapplies the entry that could not
// be written.
func recovered(s catchupSituation) bool { return s.disk }

// skipped reports whether an operator has told the cluster to skip the entry that stopped the store.
func skipped(s catchupSituation) bool { return s.skipped }

// otherwise is the default case: the other members got past the entry that stopped this store, so their
// version can read it.
func otherwise(catchupSituation) bool { return true }
