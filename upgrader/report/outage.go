package report

import (
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// Outage returns how long a member was out of service in the last run of an upgrade. It is 0 for a member
// that had no turn and failed no probe, because that member's slowest probe shows only the ordinary
// latency of a connection.
func Outage(u *model.Upgrade, seen model.Impact) time.Duration {
	changedBinary := len(seen.Ran) > 1
	if changedBinary || seen.Failed > 0 || hadTurn(u, seen.Member) {
		return seen.Out
	}
	return 0
}

// hadTurn reports whether a member has claimed a turn since the run was started.
func hadTurn(u *model.Upgrade, member string) bool {
	row := u.Member(member)
	if row == nil {
		return false
	}
	started := timetext.Stored(u.Started)
	claimed := timetext.Stored(row.Claimed)
	return !claimed.IsZero() && !claimed.Before(started)
}
