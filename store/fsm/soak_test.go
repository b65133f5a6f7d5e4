package fsm

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

// Staging replaces the last upgrade, which would silently make that upgrade impossible to roll back. So the
// last upgrade must be completed first.
func TestStage_RefusedUntilLastUpgradeCompleted(t *testing.T) {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: Level}, Admin: model.User{Name: "admin"}})
	next := StageAnnounce{Staging: model.Staging{ID: "next"}}
	c.must(OpStageAnnounce, StageAnnounce{Staging: model.Staging{ID: "u"}})
	c.must(OpStageCommit, StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", Phase: model.PhaseStaged, Archive: model.Archive{Version: "1.1.0"}}})
	c.must(OpUpgradeBegin, UpgradeStart{ID: "u", Options: model.Options{Soak: 100}})
	c.must(OpUpgradeMove, UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseFinished})
	c.answers(ErrConflict, OpStageAnnounce, next)

	c.must(OpUpgradeSoak, UpgradeSoak{ID: "u", Run: 1, Passed: 50})
	for _, older := range []UpgradeSoak{{ID: "u", Run: 1, Passed: 50}, {ID: "u", Run: 1, Passed: 40}, {ID: "u", Run: 0, Passed: 60}} {
		c.answers(ErrConflict, OpUpgradeSoak, older)
	}
	c.must(OpUpgradeComplete, UpgradeComplete{ID: "u", Version: "1.1.0"})
	c.answers(ErrConflict, OpUpgradeSoak, UpgradeSoak{ID: "u", Run: 1, Passed: 60})
	c.must(OpStageAnnounce, next)
}
