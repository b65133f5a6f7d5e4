package control

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Another command arrives between Unstage's read and its write, so that nothing is stopped or deleted.
func TestUnstage_LostRace(t *testing.T) {
	next := model.Archive{Digest: "cd", Version: "1.2.0"}
	start := []fsm.Command{fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u"})}
	announce := []fsm.Command{
		fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"}),
		fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "v", Archive: next}}),
	}
	for phase, c := range map[model.Phase]struct {
		before []fsm.Command
		winner fsm.Command
	}{
		model.PhaseFailed:   {start, fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseFailed})},
		model.PhaseFinished: {start, fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseFinished})},
		model.PhaseStaged:   {announce, fsm.New(fsm.OpStageCommit, fsm.StageCommit{ID: "v", Upgrade: model.Upgrade{ID: "v", Archive: next, Phase: model.PhaseStaged}})},
	} {
		t.Run(string(phase), func(t *testing.T) {
			s, cluster := stagedFor(t, 1)
			for _, command := range c.before {
				if a, err := cluster.Propose(t.Context(), command); err != nil || a.Err() != nil {
					t.Fatalf("%s: %v, %v", command.Op, err, a.Err())
				}
			}
			s.Cluster = &racingCluster{soloCluster: cluster, first: &c.winner}

			outcome, err := s.Unstage(t.Context(), "admin")

			if outcome.Pending || model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "try again") {
				t.Errorf("got %+v, %v; want a conflict", outcome, err)
			}
			if p, err := s.Look(); err != nil || p.Default() == nil || p.Default().Phase != phase || p.Default().Completed {
				t.Errorf("the record is %+v, %v", p.Default(), err)
			}
		})
	}
}
