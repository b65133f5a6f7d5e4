package control

import (
	"context"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

func applier(t *testing.T, cluster *soloCluster) func(op fsm.Op, body any) {
	return func(op fsm.Op, body any) {
		t.Helper()
		if a, err := cluster.Propose(t.Context(), fsm.New(op, body)); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", op, err, a.Err())
		}
	}
}

func TestConfirmed_RunMovesOn(t *testing.T) {
	s, cluster := stagedFor(t, 1)
	apply := applier(t, cluster)
	apply(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u"})
	shown, err := s.Look()
	if err != nil {
		t.Fatal(err)
	}
	pause := confirm.With(t.Context(), fsm.RunState(confirm.Pause, shown.Default()))
	stop := confirm.With(t.Context(), fsm.RunState(confirm.Unstage, shown.Default()))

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

func TestConfirmed_FurtherAlertFires(t *testing.T) {
	s, cluster := stagedFor(t, 1)
	apply := applier(t, cluster)
	apply(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", Members: []model.Progress{{ID: "1", Step: model.StepWaiting}}})
	apply(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseRolling})
	apply(fsm.OpAlertsPut, fsm.AlertsPut{Source: lease.AlertSource{AlertSource: model.AlertSource{Name: "shop", Query: "ALERTS"}},
		Server: model.AlertServer{URL: "http://shop.invalid"}})
	look := func() ledger.Picture {
		p, err := s.Look()
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	showWhileFiring := func(series ...string) context.Context {
		source := look().Holds.Source("shop")
		seen := source.Seen.After(lease.AlertAnswer{Series: series, At: ledger.Stamp()})
		apply(fsm.OpAlertsSeen, fsm.AlertsSeen{Name: "shop", SetAt: source.SetAt, Seen: seen})
		p := look()
		return confirm.With(t.Context(), report.AlertsState(p, p.Default()))
	}
	outdated := showWhileFiring("Slow")
	present := showWhileFiring("Slow", "Down")
	accept := []byte(`{"ignore":["alerts"]}`)

	err := s.Continue(outdated, accept, "admin")
	if accepted := look().Default().Options.Alerts; model.KindOf(err) != model.Conflict || len(accepted) > 0 {
		t.Errorf("with the outdated list: %v, and %q are accepted", err, accepted)
	}
	err = s.Continue(present, accept, "admin")
	if accepted := look().Default().Options.Alerts; err != nil || len(accepted) != 2 {
		t.Errorf("with the present list: %v, and %q are accepted", err, accepted)
	}
}
