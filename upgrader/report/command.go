package report

import (
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Suggested commands must work when pasted, so they include --force for a build that failed before.

const force = " --force"

// StartCommand returns the command that starts the upgrade to a staged package.
func StartCommand(c model.Cluster, a model.Archive) string {
	command := kind.PackageCommand(target.Long(a), "start")
	if c.FailedBefore(a) != "" {
		return command + force
	}
	return command
}

// packageCommand returns the command that upgrades to a version whose package is not staged. It adds --force
// if a build of that version, on a member or on record, failed before.
func packageCommand(p ledger.Picture, version string) string {
	const command = "theseus system upgrade FILE"
	var builds []model.Archive
	for _, m := range p.Members {
		builds = append(builds, model.Archive{Version: m.Version, Images: map[string]string{m.Platform: m.Image}})
	}
	for _, up := range []*model.Upgrade{p.Own(), p.Release} {
		if up != nil {
			builds = append(builds, up.Archive)
		}
	}
	for _, a := range builds {
		if a.Version == version && p.Cluster.FailedBefore(a) != "" {
			return command + force
		}
	}
	return command
}

func actionOf(up *model.Upgrade, id, method, path, effect, undo string) view.Action {
	return view.Action{ID: id, Command: kind.PackageCommand(target.Long(up.Archive), id),
		Method: method, Path: "/api/v3/system/upgrade/" + path, Effect: effect, Undo: undo}
}

// ActionFor returns the action for one of several runs. An action for the staged package stays as it is.
func ActionFor(up *model.Upgrade, a view.Action) view.Action {
	command := kind.Command(up, a.ID)
	if words := strings.Fields(command); words[1] == "run" {
		a.Command = command
		a.Method = "POST"
		a.Path = "/api/v3/runs/" + up.ID + "/" + words[2]
	}
	return a
}

// StartAction returns the action that starts an upgrade, or continues a failed one.
func StartAction(up *model.Upgrade, forced bool) view.Action {
	a := actionOf(up, "start", "POST", "run", kind.Of(up).Start(up.Archive), "rollback, until the upgrade is completed")
	if point := PointOf(up); point != nil {
		a.Undo = "rollback, until the point of no return: " + strings.Join(point.When, ", ")
	}
	if up.NoReturn != nil || !kind.Of(up).CanRevert {
		a.Undo = ""
	}
	if forced {
		a.Command, a.Body = a.Command+force, map[string]bool{"force": true}
	}
	return a
}

// CancelAction returns the action that cancels a scheduled start, or a rollback that has only undone
// migrations so far.
func CancelAction(up *model.Upgrade) view.Action {
	if up.Schedule != nil {
		return actionOf(up, "cancel", "DELETE", "run", "the scheduled start is cancelled, and the package stays staged", "start")
	}
	return actionOf(up, "cancel", "DELETE", "run", "the rollback is cancelled, and the upgrade continues", "rollback")
}

// ResumeAction returns the action that resumes a paused run.
func ResumeAction(up *model.Upgrade) view.Action {
	return actionOf(up, "resume", "POST", "resume", "the "+Noun(up)+" continues where it paused", "pause")
}

// PauseAction returns the action that pauses after the current step.
func PauseAction(up *model.Upgrade) view.Action {
	return actionOf(up, "pause", "POST", "pause", "the current step ends, and no new step starts", "resume")
}

// CompleteAction returns the action that completes an upgrade, or approves its point of no return.
func CompleteAction(up *model.Upgrade) view.Action {
	effect := kind.Of(up).Complete(up.Archive)
	if rollout.HeldAtPoint(up) {
		effect = "the next host passes the point of no return: " + rollout.PointText(up, up.Pass)
	}
	return actionOf(up, "complete", "POST", "complete", effect, "")
}

// RollbackAction returns the action that reverts every member.
func RollbackAction(p ledger.Picture, up *model.Upgrade) view.Action {
	a := actionOf(up, "rollback", "POST", "rollback", kind.Of(up).Rollback, "start")
	if risks := undoRisks(p, up); len(risks) > 0 {
		path := "rollback?ignore=" + strings.Join(risks, ",")
		a = actionOf(up, "rollback", "POST", path, "all instances stop, and "+outage.UndoWarning(up, risks), "start")
		a.Command = rollbackCommand(up, risks)
	}
	if warning := rollbackWarning(up); warning != "" {
		a.Effect += "; " + warning
	}
	if rollout.Soaking(up) {
		a.Until = SoaksUntil(up)
	} else if rollout.SoaksAtPoint(up) {
		a.Until = pointSoaksUntil(up)
	}
	return a
}

// UnstageAction returns the action that deletes the package and stops a running upgrade.
func UnstageAction(up *model.Upgrade) view.Action {
	effect := "the package is deleted, and every member stays on the version that it runs"
	if !kind.Of(up).HasPackage {
		effect = runName(up) + " is deleted, and no further host is changed"
	}
	if warning := unstageWarning(up); warning != "" {
		effect = warning + "; the package is deleted"
	} else if up.Status() == "working" {
		effect = "the current step ends, then " + effect
	} else if up.Phase == model.PhaseFinished && !up.Completed && kind.Of(up).HasPackage {
		effect = "the upgrade is completed, and the package deleted; to return to " + service.Origin(up) + ", use rollback instead"
	} else if kind.Of(up).HasPackage {
		effect += "; then another one can be staged"
	}
	return actionOf(up, "unstage", "DELETE", "stage", effect, "")
}
