package rollout

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// MovesBack reports whether a rollback waits for migrations to be undone.
func MovesBack(up *model.Upgrade) bool { return up.Rollback != "" && len(up.Moved) > 0 }

// undoDue reports whether the next undo job may start.
func undoDue(v Situation) bool {
	return MovesBack(v.U) && v.turn == nil && !v.U.Stop && v.U.Paused == nil && !Undoing(v.Job)
}

// Undoing reports whether j is an unfinished undo job.
func Undoing(j *model.Job) bool {
	return j != nil && j.Migration != nil && j.Migration.Undo && !j.State.Over()
}

func undo(v Situation) Action {
	name := ""
	for _, m := range v.U.Archive.Migrations {
		if slices.Contains(v.U.Moved, m.Name) {
			name = m.Name
		}
	}
	background := v.U.Options.Mode == model.ModeBackground
	return Action{Op: fsm.OpJobUndo, Body: fsm.JobUndo{
		Upgrade: v.U.ID, Action: name, By: ByItself, Reason: "the rollback to " + v.U.From,
		Holds: !background, Gentle: background, Rate: v.U.Options.Throttle,
		Note: name + ": starts to undo its migration"}}
}
