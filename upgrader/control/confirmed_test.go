package control

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/member/confirm"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestConfirmed_RunMovesOn(t *testing.T) {
	s, cluster := stagedFor(t, 1)
	apply := func(op fsm.Op, body any) {
		t.Helper()
		if a, err := cluster.Propose(t.Context(), fsm.New(op, body)); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", op, err, a.Err())
		}
	}
	apply(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u"})
	shown, err := s.look()
	if err != nil {
		t.Fatal(err)
	}
	pause := confirm.With(t.Context(), fsm.RunState(confirm.Pause, shown.Upgrade))
	stop := confirm.With(t.Context(), fsm.RunState(confirm.Unstage, shown.Upgrade))

	apply(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseRolling})
	if err := s.Pause(pause, "admin"); err != nil {
		t.Errorf("mere progress has refused a pause: %v", err)
	}

	apply(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseRolling, To: model.PhaseFinished})
	before := cluster.store.Applied()
	_, err = s.Unstage(stop, "admin")
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "since it was shown") || cluster.store.Applied() != before {
		t.Errorf("a stop after the end of the run: %v", err)
	}
}
