package control

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// actions returns the operations that are currently possible, in display order.
func actions(p ledger.Picture, up *model.Upgrade, voters []string) []view.Action {
	all := []view.Action{}
	if p.NoLeader != "" || up == nil { // no operation is possible
		return all
	}
	offer := func(is bool, a view.Action) {
		if is {
			all = append(all, report.ActionFor(up, a))
		}
	}
	change := func(of func(ledger.Picture, *model.Upgrade) (bool, error)) bool {
		changes, err := of(p, up)
		return changes && err == nil
	}
	starts, force := startable(p, up, voters)
	offer(starts, report.StartAction(up, force))
	offer(up.Schedule != nil || rollout.MovesBack(up), report.CancelAction(up))
	offer(change(resumable), report.ResumeAction(up))
	offer(change(pausable) && !up.Stop, report.PauseAction(up))
	offer(rollout.HeldAtPoint(up) && !rollout.Resting(up) || change(completable) && nothingLeftBehind(p, up), report.CompleteAction(up))
	offer(change(reversible) && (up.Phase != model.PhaseFailed || up.Back != model.BackDone && report.RanTarget(p, up) || up.Outage.BarsRollback()), report.RollbackAction(p, up))
	offer(removable(p, up) == nil && !up.Stop, report.UnstageAction(up))
	return all
}

// nothingLeftBehind reports whether completion would leave no member or migration behind.
func nothingLeftBehind(p ledger.Picture, up *model.Upgrade) bool {
	return len(behind(p, up)) == 0 && len(rollout.Unfinished(up, model.Expand, model.Migrate)) == 0
}
