package report

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// BlockedThreshold is how long a run must be blocked before operators are told. Most obstacles pass sooner.
const BlockedThreshold = 5 * time.Minute

// NeedsPerson reports whether a run needs a person now. The screen, the param needs-operator, the messages, the
// metrics and the dashboard all show this answer. p must come from WithAlarms.
func NeedsPerson(p ledger.Picture, up *model.Upgrade) bool {
	p.NoLeader = "" // an election ends by itself, and a lost quorum is no matter of one run
	lost := slices.ContainsFunc(up.Members, func(row model.Progress) bool { return overdue(up, row) })
	switch {
	case isCalled(p, up), awaitsOperator(p, up), blockedWithoutLimit(p, up):
		return true
	case up.Status() == "working":
		return lost
	case up.Status() == "staged":
		return false
	}
	return leftData(p, up) || leftServiceDown(p, up)
}

// WithAlarms returns p with the troubles and the calls, which NeedsPerson needs for these runs. calls may be nil. It reads
// large records, and only runs of hosts have calls.
func WithAlarms(p ledger.Picture, records ledger.Records, calls func(time.Time) ([]model.OperatorCall, error),
	runs ...*model.Upgrade) (ledger.Picture, error) {
	var err error
	if p.Troubles, err = fsm.Read(records, (*fsm.View).Troubles); err != nil {
		return p, err
	}
	ofHosts := func(up *model.Upgrade) bool { return kind.Of(up).TakesHost }
	if calls != nil && slices.ContainsFunc(runs, ofHosts) {
		p.Calls, err = calls(time.Now())
	}
	return p, err
}

// isCalled reports whether a call names a run, which may be in the history. A service that a run of hosts has left down
// has a call of its own, except while its host is being repaired.
func isCalled(p ledger.Picture, up *model.Upgrade) bool {
	return slices.ContainsFunc(p.Calls, func(call model.OperatorCall) bool { return call.Run == up.ID }) ||
		slices.ContainsFunc(p.LeftDown, func(one model.LeftDown) bool { return one.Run == up.ID && !one.OfHosts })
}

// awaitsOperator reports whether only an operator can move a run on.
func awaitsOperator(p ledger.Picture, up *model.Upgrade) bool {
	settled := up.Asked != "" && outcomeOf(up) == model.OutcomeRolledBack // the operator has dealt with the failure
	if settled || kind.Of(up).Attention(up).Harmless {
		return false
	}
	w := Waiting(p, up)
	return w != nil && w.ForOperator()
}

// blockedWithoutLimit reports whether an obstacle has held a run up for some time, and no timeout will end that wait.
// The waits of a schedule's runs have calls instead.
func blockedWithoutLimit(p ledger.Picture, up *model.Upgrade) bool {
	if kind.Of(up).Attention(up).Patient || LastingObstacle(p, up) == "" {
		return false
	}
	w := Waiting(p, up)
	if w == nil {
		return false
	}
	since := w.Since
	if m := p.OldestMaintenance(); m != nil && up.Turn == nil { // the run's clock stands
		since = max(up.Since, m.Since)
	} else if w.Timeout {
		return false
	}
	return time.Since(timetext.Stored(since)) >= BlockedThreshold
}

// leftData reports whether a rollback has left a migration unfinished, or a host without its old version.
func leftData(p ledger.Picture, up *model.Upgrade) bool {
	return slices.ContainsFunc(causesOf(p, up), func(c view.Cause) bool {
		return c.Kind == view.CauseUnfinished || c.Kind == view.CauseStranded
	})
}

// leftOwed reports whether a migration of a past run's package is unfinished, and waits for an operator.
func leftOwed(p ledger.Picture, up *model.Upgrade) bool {
	return slices.ContainsFunc(p.ServiceData.Owed, func(o model.OwedMigration) bool {
		build := up.Archive.Build(o.Service)
		return build != nil && build.Image == o.Image && owedRemedy(p, o) != ""
	})
}

// leftServiceDown reports whether a service is unhealthy after a failed turn of an ended run, or healthy on no host.
func leftServiceDown(p ledger.Picture, up *model.Upgrade) bool {
	for _, row := range up.Members {
		if len(kind.LeftDown(up, row, p.Members[row.ID])) > 0 {
			return true
		}
	}
	return slices.ContainsFunc(healthOf(p, nil), view.Health.IsDown)
}
