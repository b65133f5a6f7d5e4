package upgrader

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// The binary was unpacked at staging, and its signing key was revoked afterwards.
func TestPrepareSwap_RevokedKey(t *testing.T) {
	c := newFleet(t, "", "n1", "n2", "n3")
	c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: stagedID, Members: c.look("n1").Default().Members})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: stagedID, From: model.PhaseChecking, To: model.PhaseRolling})
	c.done(fsm.OpTurnGrant, fsm.TurnRef{ID: stagedID, Member: "n1", Attempt: 1})
	up := c.members["n1"].up
	if err := os.WriteFile(up.Daemon.Own.Next("sha256:new"), []byte("executable"), 0o755); err != nil {
		t.Fatal(err)
	}
	up.Daemon.Turn.Candidate = failingUnpacker{errors.New("it is signed by nobody")}
	if err := up.Daemon.Turn.Arm(t.Context(), c.look("n1").Default()); err != nil {
		t.Fatal(err)
	}
	if row := c.look("n2").Default().Member("n1"); row.Step != model.StepFailed || !strings.Contains(row.Reason, "signed by nobody") {
		t.Errorf("row %+v", row)
	}
}
