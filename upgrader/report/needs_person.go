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

// NeedsPerson reports whether the run in p needs a person now. The screen, the param needs-operator, the messages, the
// metrics and the dashboard all show this answer. p must come from WithAlarms.
func NeedsPerson(p ledger.Picture) bool {
	p.NoLeader = "" // an election ends by itself, and a lost quorum is no matter of one run
	up := p.Upgrade
	lost := slices.ContainsFunc(up.Members, func(row model.Progress) bool { return overdue(up, row) })
	switch {
	case isCalled(p, up), awaitsOperator(p), blockedWithoutLimit(p):
		return true
	case up.Status() == "working":
		return lost
	case up.Status() == "staged":
		return false
	}
	return leftData(p) || leftServiceDown(p)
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

// awaitsOperator reports whether only an operator can move the run in p on.
func awaitsOperator(p ledger.Picture) bool {
	up := p.Upgrade
	settled := up.Asked != "" && outcomeOf(up) == model.OutcomeRolledBack // the operator has dealt with the failure
	if settled || kind.Of(up).Attention(up).Harmless {
		return false
	}
	w := Waiting(p)
	return w != nil && w.ForOperator()
}

// blockedWithoutLimit reports whether an obstacle has held the run in p up for some time, and no timeout will end that wait.
// The waits of a schedule's runs have calls instead.
func blockedWithoutLimit(p ledger.Picture) bool {
	if kind.Of(p.Upgrade).Attention(p.Upgrade).Patient || LastingObstacle(p) == "" {
		return false
	}
	w := Waiting(p)
	if w == nil {
		return false
	}
	since := w.Since
	if p.Maintenance != nil && p.Upgrade.Turn == nil { // the run's clock stands
		since = max(p.Upgrade.Since, p.Maintenance.Since)
	} else if w.Timeout {
		return false
	}
	return time.Since(timetext.Stored(since)) >= BlockedThreshold
}

// leftData reports whether a rollback has left a migration unfinished, or a host without its old version.
func leftData(p ledger.Picture) bool {
	return slices.ContainsFunc(causesOf(p), func(c view.Cause) bool {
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

// leftServiceDown reports whether a service is unhealthy after a failed turn of the ended run in p, or healthy on no host.
func leftServiceDown(p ledger.Picture) bool {
	up := p.Upgrade
	for _, row := range up.Members {
		if len(kind.LeftDown(up, row, p.Members[row.ID])) > 0 {
			return true
		}
	}
	return slices.ContainsFunc(healthOf(p, nil), view.Health.IsDown)
}
