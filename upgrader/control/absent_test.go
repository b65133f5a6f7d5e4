package control

import (
	"context"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// noData is a Data without migrations.
type noData struct{}

func (noData) Ready(context.Context, ledger.Picture, *model.Upgrade) error { return nil }

func TestRefusals_AfterCompletion(t *testing.T) {
	s, l := stagedFor(t, 1)
	s.Data = noData{}
	apply := func(op fsm.Op, body any) {
		t.Helper()
		if a, err := l.Propose(t.Context(), fsm.New(op, body)); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", op, err, a.Err())
		}
	}
	wantError := func(err error, kind model.Kind, phrase string) {
		t.Helper()
		if model.KindOf(err) != kind || !strings.Contains(err.Error(), phrase) {
			t.Errorf("%v, want %s and %q", err, kind, phrase)
		}
	}
	apply(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u"})
	apply(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseFinished})
	if err := s.Complete(t.Context(), []byte(`{"without":["n1"]}`), "eve"); err != nil {
		t.Fatal(err)
	}
	const completed = "the upgrade to 1.1.0 was completed at 2"
	wantError(s.Rollback(t.Context(), "admin"), model.Conflict, completed)

	next := fsm.StageAnnounce{Staging: model.Staging{ID: "v", Archive: model.Archive{Digest: "cd", Version: "1.2.0"}, Uploader: "eve"}}
	apply(fsm.OpStageAnnounce, next)
	wantError(s.Start(t.Context(), nil, "admin"), model.NotFound, "1.2.0 is being staged by eve")
	apply(fsm.OpStageDrop, fsm.StageRef{ID: "v"})

	apply(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"})
	wantError(s.Rollback(t.Context(), "admin"), model.Conflict, completed)
	wantError(s.Pause(t.Context(), "admin"), model.NotFound, completed)
	apply(fsm.OpStageAnnounce, next)
	wantError(s.Start(t.Context(), nil, "admin"), model.NotFound, "1.2.0 is being staged by eve")
}
