package self

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// supersede returns the next command that closes an upgrade of Theseus in old data. Going on with it, or rolling it
// back, would install a binary that cannot read the new level. Other runs stay open, and so does a package that was
// only staged, which the version rules refuse to start.
func supersede(p ledger.Picture, version string) (c command, due bool) {
	why := "every member was started with theseusd " + version
	for _, up := range []*model.Upgrade{p.Own(), p.Release} {
		if up == nil || up.Runs == 0 {
			continue
		}
		if c, due := closeUpgrade(p, up, why); due {
			return c, true
		}
	}
	return c, false
}

// closeUpgrade completes an upgrade that has finished. Any other fails, and goes to the history.
func closeUpgrade(p ledger.Picture, up *model.Upgrade, why string) (c command, due bool) {
	late := slices.IndexFunc(up.Members, func(row model.Progress) bool { return row.Step == model.StepWaiting })
	finished := up.Phase == model.PhaseFinished && up.Rollback == "" && len(rollout.Unfinished(up, model.Expand, model.Migrate)) == 0
	switch {
	case up.Turn != nil:
		row := up.Member(up.Turn.Member)
		return command{fsm.OpTurnStep, fsm.TurnStep{ID: up.ID, Member: row.ID, Attempt: up.Turn.Attempt, From: row.Step,
			To: model.StepFailed, Boot: row.Boot, Reason: why, Note: p.Members[row.ID].Name + ": its turn has ended: " + why}}, true
	case up.Completed && late >= 0: // it would get a turn to catch up
		return command{fsm.OpUpgradeCorrect, fsm.UpgradeCorrect{ID: up.ID, Member: up.Members[late].ID,
			From: model.StepWaiting, To: model.StepExcluded, Reason: why}}, true
	case up.Completed:
		return c, false
	case finished || up == p.Release: // an unstaged upgrade has no other end, and blocks the next one
		return command{fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: up.ID, Version: up.Archive.Version,
			Without: slices.Sorted(maps.Keys(p.Members)), Note: "completed: " + why}}, true
	case up.Phase != model.PhaseFailed:
		return command{fsm.OpUpgradeMove, fsm.UpgradeMove{ID: up.ID, From: up.Phase, To: model.PhaseFailed,
			Note: "superseded: " + why, Final: "superseded: " + why}}, true
	}
	return command{fsm.OpUpgradeClear, fsm.UpgradeRef{ID: up.ID, Note: "unstaged: " + why}}, true
}
