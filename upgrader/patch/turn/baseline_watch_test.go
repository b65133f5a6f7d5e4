package turn

import (
	"net"
	"testing"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestWatches_LossOutlastsRun(t *testing.T) {
	with := func(parts condition.Parts) condition.Condition {
		return condition.Condition{Network: condition.Network{Parts: parts}}
	}
	now := with(condition.Parts{})
	var w watches
	w.begin(&model.Upgrade{ID: "ended"}, "turn", with(condition.Parts{"route": {}}))
	next := &model.Upgrade{ID: "next", Phase: model.PhaseRolling, Members: []model.Progress{{ID: "n1"}}}
	w.begin(next, "", now)
	w.tidy(ledger.Picture{Runs: []*model.Upgrade{next}}, "n1", now)
	if got := w.losses(now).all(); len(got) != 1 || len(w.Runs) != 1 {
		t.Errorf("the next run sees the losses %q and %d runs", got, len(w.Runs))
	}
	next.Options.Ignore = []string{model.IgnoreNetwork}
	w.tidy(ledger.Picture{Runs: []*model.Upgrade{next}}, "n1", now)
	if got := w.losses(now).all(); len(got) > 0 {
		t.Errorf("accepted losses remain: %q", got)
	}
}

func TestAnswersQueries(t *testing.T) {
	const noError, noName, refused = 0, 3, 5
	for code, want := range map[byte]bool{noError: true, noName: true, refused: false} {
		server, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		go func() {
			for query := make([]byte, 512); ; {
				n, client, err := server.ReadFrom(query)
				if err != nil {
					return
				}
				query[2], query[3] = 0x81, 0x80|code
				server.WriteTo(query[:n], client)
			}
		}()
		if answersQueries(t.Context(), server.LocalAddr().String()) != want {
			t.Errorf("code %d: want %v", code, want)
		}
	}
}

func TestEvidence_UnitWasFlaky(t *testing.T) {
	with := func(s unit.Summary) condition.Condition {
		return condition.Condition{Units: map[string]unit.Summary{"a.service": s}}
	}
	e := baselineEvidence{before: with(unit.Summary{Duty: unit.Always, Well: true, Restarts: 5}), now: with(unit.Summary{Settling: true, Restarts: 8})}
	e.addLosses()
	if len(e.faults) > 0 || len(e.unsure) != 1 {
		t.Errorf("faults %q, unsure %q", e.faults, e.unsure)
	}
}

func TestWatches_ContainerOutlastsRun(t *testing.T) {
	with := func(names ...string) condition.Condition { return condition.Condition{Containers: names} }
	for name, c := range map[string]struct {
		ignore string
		now    condition.Condition
		want   int
	}{
		"lasts":            {"", with(), 1}, // the other one went after the run
		"repaired":         {"", with("shop"), 0},
		"accepted":         {model.IgnoreLosses, with(), 0},
		"only the network": {model.IgnoreNetwork, with(), 1},
	} {
		var w watches
		w.begin(&model.Upgrade{ID: "ended"}, "turn", with("other", "shop"))
		w.tidy(ledger.Picture{}, "n1", with("other"))
		next := &model.Upgrade{ID: "next", Phase: model.PhaseRolling, Members: []model.Progress{{ID: "n1"}}}
		next.Options.Ignore = []string{c.ignore}
		w.tidy(ledger.Picture{Runs: []*model.Upgrade{next}}, "n1", c.now)
		if got := w.losses(c.now).Other; len(got) != c.want || len(w.Remembered) != c.want {
			t.Errorf("%s: the losses are %q, from %d runs", name, got, len(w.Remembered))
		}
	}
}

func TestWatches_EarlierAcceptance(t *testing.T) {
	spreads := &model.Upgrade{ID: "1", Phase: model.PhaseRolling, Members: []model.Progress{{ID: "n1"}},
		Options: model.Options{Ignore: []string{model.IgnoreLosses}}}
	before := condition.Condition{Network: condition.Network{Parts: condition.Parts{"route": {}}}}
	now := condition.Condition{Network: condition.Network{Parts: condition.Parts{}}}
	var w watches
	w.begin(&model.Upgrade{ID: "2"}, "turn", before)
	w.tidy(ledger.Picture{Runs: []*model.Upgrade{spreads}}, "n1", now)
	if len(w.losses(now).all()) == 0 {
		t.Error("the loss of a later run counts as accepted")
	}
}
