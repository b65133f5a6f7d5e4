package report

import (
	"strings"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Commands, as they work when they are pasted: a build that failed before is refused
// without --force.

const force = " --force"

// StartCommand starts the upgrade to an archive that is staged.
func StartCommand(c model.Cluster, a model.Archive) string {
	if c.FailedBefore(a) != "" {
		return "theseus system upgrade start" + force
	}
	return "theseus system upgrade start"
}

// packageCommand upgrades to a version of which no package is staged: to the build that
// members run, or else to that of an upgrade on record.
func packageCommand(p ledger.Picture, version string) string {
	const command = "theseus system upgrade FILE"
	var builds []model.Archive
	for _, m := range p.Members {
		builds = append(builds, model.Archive{Version: m.Version, Images: map[string]string{m.Platform: m.Image}})
	}
	for _, up := range []*model.Upgrade{p.Upgrade, p.Release} {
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

// Action is something that an operator can ask of the upgrade now, for a page or another program.
type Action struct {
	ID      string `json:"id"`      // the word that the command line has for it
	Command string `json:"command"` // all of it
	Method  string `json:"method"`  // of the API
	Path    string `json:"path"`
	Body    any    `json:"body,omitempty"`

	Effect string `json:"effect"`          // what happens
	Undo   string `json:"undo,omitempty"`  // how that is reverted; absent: it cannot be
	Until  string `json:"until,omitempty"` // RFC 3339: when it can be asked for no more
}

func actionOf(id, method, path, effect, undo string) Action {
	return Action{ID: id, Command: "theseus system upgrade " + id, Method: method, Path: "/api/v3/system/upgrade/" + path, Effect: effect, Undo: undo}
}

// StartAction starts an upgrade, or continues one that has failed.
func StartAction(up *model.Upgrade, forced bool) Action {
	a := actionOf("start", "POST", "run", kind.Of(up).Start(up.Archive), "rollback, until the upgrade is completed")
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

// CancelAction takes back a start that is scheduled, or a rollback that has moved data only.
func CancelAction(up *model.Upgrade) Action {
	if up.Schedule != nil {
		return actionOf("cancel", "DELETE", "run", "the scheduled start is cancelled, and the package stays staged", "start")
	}
	return actionOf("cancel", "DELETE", "run", "the rollback is cancelled, and the upgrade continues", "rollback")
}

// ResumeAction continues what is paused.
func ResumeAction() Action {
	return actionOf("resume", "POST", "resume", "the upgrade continues where it paused", "pause")
}

// PauseAction has nothing new begin.
func PauseAction() Action {
	return actionOf("pause", "POST", "pause", "the current step ends, and no new step starts", "resume")
}

// CompleteAction moves the cluster version.
func CompleteAction(up *model.Upgrade) Action {
	effect := kind.Of(up).Complete(up.Archive)
	if rollout.HeldAtPoint(up) {
		effect = "the next host passes the point of no return: " + rollout.PointText(up, up.Pass)
	}
	return actionOf("complete", "POST", "complete", effect, "")
}

// RollbackAction reverts every member.
func RollbackAction(up *model.Upgrade) Action {
	a := actionOf("rollback", "POST", "rollback", kind.Of(up).Rollback, "start")
	if rollout.Soaking(up) {
		a.Until = SoaksUntil(up)
	} else if rollout.SoaksAtPoint(up) {
		a.Until = pointSoaksUntil(up)
	}
	return a
}

// UnstageAction deletes the archive, and what is in progress ends.
func UnstageAction(up *model.Upgrade) Action {
	effect := "the package is deleted, and every member stays on the version that it runs"
	if up.Status() == "working" {
		effect = "the current step ends, then " + effect
	} else if up.Phase == model.PhaseFinished && !up.Completed {
		effect = "the upgrade is completed, and the package deleted; to return to " + pass.Origin(up) + ", use rollback instead"
	} else {
		effect += "; then another one can be staged"
	}
	return actionOf("unstage", "DELETE", "stage", effect, "")
}
