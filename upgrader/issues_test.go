package upgrader

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestIssues_StoppedUpgrade(t *testing.T) {
	c := newFleet(t, "", "n1", "n2")
	c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: stagedID, Members: c.look("n1").Default().Members})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: stagedID, From: model.PhaseChecking, To: model.PhaseRolling})
	c.done(fsm.OpTurnGrant, fsm.TurnRef{ID: stagedID, Member: "n1", Attempt: 1})
	c.done(fsm.OpTurnClaim, fsm.TurnClaim{ID: stagedID, Member: "n1", Attempt: 1, Boot: "b"})
	c.done(fsm.OpTurnStep, fsm.TurnStep{ID: stagedID, Member: "n1", Attempt: 1, From: model.StepClaimed, To: model.StepDone})
	c.done(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: stagedID})
	c.done(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: stagedID})
	c.runs("n2", "1.0.0", "sha256:old")

	issues, err := c.members["n2"].up.Status.Issues()
	if err != nil || len(issues) != 1 || !strings.HasPrefix(issues[0], "name-of-n1: runs 1.1.0, installed by an upgrade") {
		t.Errorf("%q, %v", issues, err)
	}
}
