package control

import (
	"cmp"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file checks whether the records allow each operation. The checks are used both to list the possible
// operations and to perform them. If a check reports no change and no error, the operation is already in
// effect.

func pausable(p ledger.Picture, up *model.Upgrade) (changes bool, err error) {
	if up.Phase.Status() != "working" || up.Rollback != "" && !rollout.MovesBack(up) { // a pending rollback begins when the turn ends, even during a pause
		return false, pauseRefusal(up, p.JobOf(up))
	}
	return up.Paused == nil, nil
}

func resumable(p ledger.Picture, up *model.Upgrade) (changes bool, err error) {
	switch {
	case up.Paused != nil, rollout.Stalled(p.JobOf(up)):
		return true, refuseInMaintenance(p, up)
	case up.Phase.Status() == "working":
		return false, nil
	}
	return false, model.Problemf(model.Conflict, "the %s is %s and not paused: %s", report.Noun(up), up.Phase, report.Hint(up))
}

// refuseInMaintenance returns an error if a maintenance would hold up every host of the run.
func refuseInMaintenance(p ledger.Picture, up *model.Upgrade) error {
	if up.Options.Beside() {
		return nil
	}
	return report.RefuseInMaintenance(p)
}

func reversible(p ledger.Picture, up *model.Upgrade) (changes bool, err error) {
	if changes, err = revertible(p, up); !changes || err != nil {
		return changes, err
	}
	return true, report.RefuseUndo(p, up)
}

// reversibleAfterRestore is reversible for a rollback that runs no undo.
func reversibleAfterRestore(p ledger.Picture, up *model.Upgrade) (changes bool, err error) {
	switch {
	case up.Outage.Active():
		return false, model.Problemf(model.Conflict, "the outage of %s is in progress, so its data cannot have been restored: "+
			"wait for its end, or leave --ignore %s out", up.Archive.Service, model.IgnoreData)
	case !up.Outage.BarsRollback() && !up.Completed:
		return false, model.Problemf(model.Conflict, "--ignore %s has no effect, because no offline migration has begun: leave it out",
			model.IgnoreData)
	}
	return revertible(p, up)
}

// revertible is the part of reversible that is about the hosts, and not about the data.
func revertible(p ledger.Picture, up *model.Upgrade) (changes bool, err error) {
	switch {
	case up.Phase == model.PhaseReverting || up.Rollback != "":
		return false, nil
	case up.Back == model.BackDone && !up.Outage.BarsRollback() && service.Replaceable(up, p.Members, p.ServiceData):
		return false, nil
	case up.NoReturn != nil:
		return false, report.RefuseRollback(p, up)
	case up.Runs == 0 && up.Outage == nil:
		return false, model.Problemf(model.Conflict, "%s was not started: there is nothing to roll back; `%s` deletes it",
			kind.Of(up).Name(up.Archive), kind.Command(up, "unstage"))
	case up.Completed:
		return false, report.RefuseCompleted(up)
	case up.Stop:
		return false, model.Problemf(model.Conflict, "the %s is being deleted: %s", report.Noun(up), report.Hint(up))
	}
	return true, cmp.Or(report.RefuseRollback(p, up), refuseInMaintenance(p, up))
}

func completable(p ledger.Picture, up *model.Upgrade) (changes bool, err error) {
	switch {
	case up.Phase != model.PhaseFinished:
		return false, model.Problemf(model.Conflict, "%s is %s, and only a finished upgrade can be completed: %s", kind.Of(up).Name(up.Archive), up.Phase, report.Hint(up))
	case up.Completed:
		return false, nil
	case up.Rollback != "":
		return false, report.RefuseRollingBack(up)
	case kind.Of(up).MovesCluster && release.Older(up.Archive.Version, p.Cluster.Version):
		return false, model.Problemf(model.Conflict, "the cluster is at %s, and a completion cannot lower that: unstage %s, and stage %s or later",
			p.Cluster.Version, up.Archive.Version, p.Cluster.Version)
	}
	return true, nil
}

// removable returns why the upgrade cannot be unstaged, or nil. Unstage completes a finished upgrade
// first.
func removable(p ledger.Picture, up *model.Upgrade) error {
	if !kind.Of(up).MovesCluster && up.Turn != nil && up.Phase.Status() != "working" {
		return model.Problemf(model.Conflict, "%s has the turn: wait until it has ended; %s", p.Members[up.Turn.Member].Name, report.Hint(up))
	}
	if up.Rollback != "" && (up.Phase == model.PhaseFinished || up.Phase == model.PhaseFailed && up.Outage != nil) {
		return report.RefuseRollingBack(up)
	}
	if step := completionStep(up); step != "" {
		return model.Problemf(model.Conflict, "%s was not unstaged, because that would complete it and run %s: "+
			"use `%s` first, or `%s`", up.Archive.Title(), step, kind.Command(up, "complete"), kind.Command(up, "rollback"))
	}
	if up.OfServices() {
		return nil // its unfinished migrations stay on record as owed
	}
	if up.Phase == model.PhaseFinished && !up.Completed && rollout.Unsettled(up) && (hasLateMembers(p, up) || len(rollout.Unfinished(up, model.Expand, model.Migrate)) > 0) {
		return report.RefuseInBetween(p, up, "it is deleted")
	}
	return nil
}

// completionStep names a command that the completion of a service's finished upgrade would run, or returns "".
func completionStep(up *model.Upgrade) string {
	if !up.OfServices() || up.Phase != model.PhaseFinished || up.Completed {
		return ""
	}
	if service := service.Unfinalized(up); service != "" {
		return "the finalize command of " + service
	}
	unmigrated := len(rollout.Unfinished(up, model.Expand, model.Migrate)) > 0 // its removal then only records what it owes
	if contracts := rollout.Unfinished(up, model.Contract); len(contracts) > 0 && !unmigrated {
		return "the contract migration " + strings.Join(contracts, ", ")
	}
	return ""
}

// hasLateMembers reports whether members have yet to catch up with a finished upgrade.
func hasLateMembers(p ledger.Picture, up *model.Upgrade) bool {
	return report.Behind(p, up) != "" || up.Turn != nil
}

// startable reports in changes whether the records allow a new start; the members' own checks may still
// refuse it. force is true if the start needs the force option, because the build failed before.
func startable(p ledger.Picture, up *model.Upgrade, voters []string) (changes, force bool) {
	if InProgress(up) {
		return false, false
	}
	o := StartRequest{Options: DefaultOptions()}
	for _, force := range []bool{false, true} {
		o.Options.Force = force
		if _, found := CheckAgainstRecords(p, up, voters, o); preflight.Refuse(found) == nil {
			return true, force
		}
	}
	return false, false
}
