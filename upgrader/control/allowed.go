package control

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/policy"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/start"
)

// What the records say against each thing that operators ask of an upgrade. Who does it asks the
// same as who offers it. No change and no error: it is so already.

func pausable(p ledger.Picture) (changes bool, err error) {
	up := p.Upgrade
	if up.Phase.Status() != "working" || up.Rollback != "" && !rollout.MovesBack(up) { // which begins when the turn ends, paused or not
		return false, unpausable(up, p.Job)
	}
	return up.Paused == nil, nil
}

func resumable(p ledger.Picture) (changes bool, err error) {
	up := p.Upgrade
	switch {
	case up.Paused != nil, rollout.Stalled(p.Job):
		return true, nil
	case up.Phase.Status() == "working":
		return false, nil
	}
	return false, model.Problemf(model.Conflict, "the upgrade is %s and not paused: %s", up.Phase, report.StatusHint)
}

func reversible(p ledger.Picture) (changes bool, err error) {
	up := p.Upgrade
	switch {
	case up.Phase == model.PhaseReverting || up.Rollback != "":
		return false, nil
	case up.NoReturn != nil:
		return false, report.RefuseRollback(p)
	case up.Runs == 0:
		return false, model.Problemf(model.Conflict, "the upgrade to %s was not started: there is nothing to roll back; `theseus system upgrade unstage` deletes it", up.Archive.Version)
	case up.Completed:
		return false, report.RefuseCompleted(up)
	case up.Stop:
		return false, model.Problemf(model.Conflict, "the upgrade is being deleted: %s", report.StatusHint)
	}
	return true, report.RefuseRollback(p)
}

func completable(p ledger.Picture) (changes bool, err error) {
	up := p.Upgrade
	switch {
	case up.Phase != model.PhaseFinished:
		return false, model.Problemf(model.Conflict, "the upgrade to %s is %s, and only one that has finished is completed: %s", up.Archive.Version, up.Phase, report.StatusHint)
	case up.Completed:
		return false, nil
	case up.Rollback != "":
		return false, report.RefuseRollingBack(up)
	case !up.OfServices() && policy.Older(up.Archive.Version, p.Cluster.Version):
		return false, model.Problemf(model.Conflict, "the cluster is at %s, and a completion cannot lower that: unstage %s, and stage %s or later",
			p.Cluster.Version, up.Archive.Version, p.Cluster.Version)
	}
	return true, nil
}

// removable is of an upgrade, at work or not. What has finished is completed first.
func removable(p ledger.Picture) error {
	up := p.Upgrade
	if up.OfServices() && up.Turn != nil && up.Phase.Status() != "working" {
		return model.Problemf(model.Conflict, "%s has the turn: wait until it has ended; %s", p.Members[up.Turn.Member].Name, report.StatusHint)
	}
	if up.Phase == model.PhaseFinished && up.Rollback != "" {
		return report.RefuseRollingBack(up)
	}
	if up.Phase == model.PhaseFinished && !up.Completed && rollout.Unsettled(up) && (late(p) || len(rollout.Unfinished(up, model.Expand, model.Migrate)) > 0) {
		return report.RefuseInBetween(p, up, "it is deleted")
	}
	return nil
}

// late reports whether members have yet to follow an upgrade that has finished.
func late(p ledger.Picture) bool { return report.BehindTarget(p) != "" || p.Upgrade.Turn != nil }

// startable is by the records alone; members may find more when they are asked. force is that
// it takes that: the build has failed before.
func startable(p ledger.Picture, voters []string) (changes, force bool) {
	if start.InProgress(p) {
		return false, false
	}
	o := start.Request{Options: start.Defaults()}
	for _, force := range []bool{false, true} {
		o.Options.Force = force
		if _, found := start.Against(p, voters, o); preflight.Refuse(found) == nil {
			return true, force
		}
	}
	return false, false
}
