package cluster

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Each line is logged by the member that it concerns, or by the leader if it concerns no member. The leader
// also logs a member's failure, as that member may be down.
func TestTranscript_LoggedOnce(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	leader := h.leader()
	propose := func(op fsm.Op, body any) {
		t.Helper()
		a, err := leader.node.Propose(h.ctx(), fsm.New(op, body))
		must(t, err)
		must(t, a.Err())
	}
	about := h.members[1]
	if about == leader {
		about = h.members[0]
	}
	a := model.Archive{Digest: "d", Version: "1.1.0"}
	row := model.Progress{ID: about.self.ID, Step: model.StepWaiting, From: "1.0.0"}
	propose(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u", Archive: a}})
	propose(fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", Archive: a, From: "1.0.0", Phase: model.PhaseStaged, Transcript: []string{"2026-01-01T00:00:00Z staged 1.1.0"}}})
	propose(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", Members: []model.Progress{row}, Note: "started by me"})
	propose(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseRolling, Note: "all checked"})
	propose(fsm.OpTurnGrant, fsm.TurnRef{ID: "u", Member: row.ID, Attempt: 1, Note: "its turn"})
	propose(fsm.OpTurnClaim, fsm.TurnClaim{ID: "u", Member: row.ID, Attempt: 1, Boot: "b", Note: "turn taken"})
	propose(fsm.OpTurnStep, fsm.TurnStep{ID: "u", Member: row.ID, Attempt: 1, From: model.StepClaimed, To: model.StepFailed, Reason: "no way", Note: "given up"})
	propose(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseRolling, To: model.PhaseFailed, Final: "one failed", Note: "the end"})
	h.sameRecords()

	one := fmt.Sprintf("from-version=1.0.0 to-version=1.1.0 member=%s attempt=1", about.self.Name)
	for _, line := range []struct {
		text, fields string
		by           []*member
	}{
		{"staged 1.1.0", "step=staged from-version=1.0.0 to-version=1.1.0\n", []*member{leader}},
		{"started by me", "step=checking from-version=1.0.0 to-version=1.1.0\n", []*member{leader}},
		{"all checked", "step=rolling from-version=1.0.0 to-version=1.1.0\n", []*member{leader}},
		{"its turn", "step=waiting " + one + "\n", []*member{about}},
		{"turn taken", "step=claimed " + one + "\n", []*member{about}},
		{"given up", "step=failed " + one + ` reason="no way"`, []*member{about, leader}},
		{"the end", `step=failed from-version=1.0.0 to-version=1.1.0 reason="one failed"`, []*member{leader}},
	} {
		for _, m := range line.by {
			eventually(t, "the line is logged", func() error {
				if n := h.log.count(fmt.Sprintf("msg=%q member=%s upgrade=u %s", line.text, m.self.Name, line.fields)); n != 1 {
					return fmt.Errorf("%s logged %q with %s %d times", m.self.Name, line.text, line.fields, n)
				}
				return nil
			})
		}
		if n := h.log.count(fmt.Sprintf("msg=%q", line.text)); n != len(line.by) {
			t.Errorf("%q was logged %d times", line.text, n)
		}
	}
	if n := h.log.count("level=INFO", "part=raft"); n > 0 {
		t.Errorf("Raft logged %d lines at INFO", n)
	}
}
